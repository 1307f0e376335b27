package control

import (
	"context"
	"io"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// The JSON types are defined in hb/core/api. These names remain for programs that import
// them from here.
type (
	Appended       = api.Appended
	Attempt        = api.Attempt
	Blob           = api.Blob
	BrokenLink     = api.BrokenLink
	Candidate      = api.Candidate
	Cluster        = api.Cluster
	Command        = api.Command
	Definition     = api.Definition
	Definitions    = api.Definitions
	Direction      = api.Direction
	Element        = api.Element
	Ended          = api.Ended
	EndedElement   = api.EndedElement
	Entry          = api.Entry
	Event          = api.Event
	Explanation    = api.Explanation
	Features       = api.Features
	Impaired       = api.Impaired
	Key            = api.Key
	Keys           = api.Keys
	Leader         = api.Leader
	Load           = api.Load
	Lock           = api.Lock
	LockMove       = api.LockMove
	LockRecord     = api.LockRecord
	LockRenewal    = api.LockRenewal
	LockSession    = api.LockSession
	Locks          = api.Locks
	Member         = api.Member
	MemberLoad     = api.MemberLoad
	Members        = api.Members
	Mesh           = api.Mesh
	MeshMember     = api.MeshMember
	MeshPair       = api.MeshPair
	Missing        = api.Missing
	Named          = api.Named
	NewLock        = api.NewLock
	NewSchedule    = api.NewSchedule
	NewToken       = api.NewToken
	NewValue       = api.NewValue
	Output         = api.Output
	Pings          = api.Pings
	Position       = api.Position
	Positions      = api.Positions
	Probe          = api.Probe
	Probed         = api.Probed
	Reach          = api.Reach
	Result         = api.Result
	Schedule       = api.Schedule
	ScheduleChange = api.ScheduleChange
	ScheduleEnd    = api.ScheduleEnd
	Schedules      = api.Schedules
	Share          = api.Share
	Slots          = api.Slots
	Spec           = api.Spec
	Status         = api.Status
	Stored         = api.Stored
	Submitted      = api.Submitted
	Tags           = api.Tags
	Target         = api.Target
	Task           = api.Task
	TaskRow        = api.TaskRow
	Tasks          = api.Tasks
	Thing          = api.Thing
	Token          = api.Token
	Tokens         = api.Tokens
	Turns          = api.Turns
	Unable         = api.Unable
	Value          = api.Value
	Values         = api.Values
	Via            = api.Via
	Voter          = api.Voter
	Voters         = api.Voters
	Work           = api.Work
	WrongClock     = api.WrongClock
)

// The client is defined in hb/core/client.
type (
	EventQuery = client.EventQuery
	Place      = client.Place
	TaskQuery  = client.TaskQuery
)

// Constants of hb/core/api.
const (
	LargePacket  = api.LargePacket
	MaxMesh      = api.MaxMesh
	ScriptPrefix = api.ScriptPrefix
)

// Client is a [client.Client] with the methods of hb 0.2: its Submit takes a Spec.
type Client struct{ *client.Client }

// NewClient returns a client for the sockets, which it tries in this order.
func NewClient(sockets ...string) *Client { return &Client{client.New(sockets...)} }

// Submit calls SubmitSpec.
func (c *Client) Submit(ctx context.Context, s Spec) (*Submitted, error) { return c.SubmitSpec(ctx, s) }

// Keep calls UploadBlob.
func (c *Client) Keep(ctx context.Context, size int64, write func(io.Writer) error) (*Blob, error) {
	return c.UploadBlob(ctx, size, write)
}

// Left calls DownloadBundle.
func (c *Client) Left(ctx context.Context, task, path string) (io.ReadCloser, error) {
	return c.DownloadBundle(ctx, task, path)
}

// MintSession calls [api.MintSession].
func MintSession() string { return api.MintSession() }

// MintTask calls [api.MintTask].
func MintTask() core.TaskID { return api.MintTask() }
