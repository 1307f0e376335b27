package commands

import (
	"context"
	"fmt"
	"sync"

	"hb/commands/follow"
	"hb/core/api"
	"hb/core/client"
)

// elementsAtOnce is the most elements whose files are fetched at the same time.
const elementsAtOnce = 32

// elements are the elements of a task whose files are fetched.
type elements struct {
	c      *call
	all    []*element
	mutex  sync.Mutex
	failed error
}

type element struct {
	*api.Element
	id, label string
}

// newElements are those of a task.
func newElements(c *call, task *api.Task) *elements {
	o := &elements{c: c}
	for i := range task.Elements {
		e := &task.Elements[i]
		o.all = append(o.all, &element{Element: e, id: fmt.Sprintf("%s.%d", task.ID, e.N), label: follow.Label(task, e)})
	}
	return o
}

// read has the output of all elements read.
func (o *elements) read(ctx context.Context, cl *client.Client, one func(context.Context, *client.Client, *element)) {
	slots := make(chan struct{}, elementsAtOnce)
	var all sync.WaitGroup
	for _, e := range o.all {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			one(ctx, cl, e)
		})
	}
	all.Wait()
}
