package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os/exec"

	"hb/core/api"
	"hb/core/client"
)

func ExampleClient_WithLock() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	err = c.WithLock(context.Background(), "backup", func(ctx context.Context, fence uint64) error {
		inner := c.WithLockOptions(ctx, "backup", client.LockOptions{NoWait: true}, nil)
		fmt.Println("taken:", errors.Is(inner, client.ErrLocked))
		return exec.CommandContext(ctx, "true").Run() // ends if the lock is lost
	})
	fmt.Println(err)
	// Output:
	// taken: true
	// <nil>
}

func ExampleClient_WhileLeader() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = c.WhileLeader(ctx, func(ctx context.Context, fence uint64) error {
		fmt.Println("leading")
		stop() // a server would serve here
		<-ctx.Done()
		return ctx.Err()
	})
	fmt.Println(err)
	// Output:
	// leading
	// context canceled
}

func ExampleClient_Submit() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	task, err := c.Submit(ctx, client.Job{Argv: []string{"wc", "-c"}, Stdin: bytes.NewReader(make([]byte, 1<<20))})
	if err != nil {
		log.Fatal(err)
	}
	for event, err := range task.Follow(ctx) {
		switch {
		case err != nil:
			log.Fatal(err)
		case event.Kind == client.Printed:
			fmt.Printf("%s", event.Output.Data)
		case event.Kind == client.Ended:
			fmt.Println(event.Task.Status)
		}
	}
	// Output:
	// 1048576
	// succeeded
}

func ExampleTaskHandle_FollowWith() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	task, err := c.Submit(ctx, client.Job{Argv: []string{"echo", "hello"}, Lines: bytes.Fields([]byte("Ann Bob"))})
	if err != nil {
		log.Fatal(err)
	}
	for event, err := range task.FollowWith(ctx, client.FollowOptions{KeepOrder: true}) {
		if err != nil {
			log.Fatal(err)
		}
		if event.Kind == client.Printed {
			fmt.Printf("%d: %s", event.Element, event.Output.Data)
		}
	}
	// Output:
	// 1: hello Ann
	// 2: hello Bob
}

func ExampleClient_Watch() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	for value, err := range c.Watch(ctx, "colour") {
		if err != nil {
			log.Fatal(err)
		}
		if value != nil {
			fmt.Printf("%s\n", value.Bytes())
			break
		}
		fmt.Println("not set")
		if err := c.Set(ctx, "colour", []byte("green")); err != nil {
			log.Fatal(err)
		}
	}
	if _, err := c.SetValue(ctx, api.NewValue{Key: "colour"}, true); err != nil {
		log.Fatal(err)
	}
	_, err = c.Get(ctx, "colour")
	fmt.Println(errors.Is(err, client.ErrNotFound))
	// Output:
	// not set
	// green
	// true
}

func ExampleClient_WatchMembers() {
	c, err := client.Open()
	if err != nil {
		log.Fatal(err)
	}
	for members, err := range c.WatchMembers(context.Background()) {
		if err != nil {
			log.Fatal(err)
		}
		for _, m := range members {
			fmt.Println(m.Name, m.Status)
		}
		break // or wait for the next change
	}
	// Output:
	// a alive
}
