// Library leads, locks, submits and watches. A test of core/client builds it in another module.
package main

import (
	"bytes"
	"context"
	"fmt"

	"hb/core/client"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func main() {
	c := must(client.Open())
	err := c.WhileLeader(context.Background(), func(ctx context.Context, _ uint64) error {
		task := must(c.Submit(ctx, client.Job{Argv: []string{"wc", "-c"}, Stdin: bytes.NewReader(make([]byte, 1e6))}))
		fmt.Print("counted ", must(task.Wait(ctx)).Result.StdoutTail)
		for value, err := range c.Watch(ctx, "greeting") {
			if must(value, err) != nil {
				fmt.Printf("saw %s\n", value.Bytes())
				break
			}
		}
		return nil
	})
	fmt.Println("led:", err)
	err = c.WithLock(context.Background(), "work", func(ctx context.Context, _ uint64) error {
		fmt.Println("holding")
		<-ctx.Done()
		fmt.Println("stopped:", context.Cause(ctx))
		return nil
	})
	fmt.Println(err)
}
