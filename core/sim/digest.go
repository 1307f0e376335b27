package sim

import (
	"encoding/binary"
	"math"
	"reflect"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A digest hashes events and effects. The hash depends on their values, and not
// on addresses, on the text format of protobuf, or on the Go names of fields,
// requests and answers, so two builds that behave alike have equal hashes.
type digest struct {
	hash *xxhash.Digest
	buf  []byte
}

func (d *digest) flush() {
	d.hash.Write(d.buf)
	d.buf = d.buf[:0]
}

func (d *digest) sum() uint64 {
	d.flush()
	return d.hash.Sum64()
}

func (d *digest) num(v uint64) {
	if len(d.buf) > 3<<10 {
		d.flush()
	}
	d.buf = binary.LittleEndian.AppendUint64(d.buf, v)
}

func (d *digest) bytes(b []byte) {
	d.num(uint64(len(b)))
	if len(b) > 512 {
		d.flush()
		d.hash.Write(b)
		return
	}
	d.buf = append(d.buf, b...)
}

func (d *digest) text(s string) {
	d.num(uint64(len(s)))
	d.buf = append(d.buf, s...)
}

// mark begins a line of the trace.
func (d *digest) mark(h *host, direction byte) {
	d.num(uint64(h.w.now))
	d.num(uint64(h.i)<<8 | uint64(direction))
}

// message hashes an event or effect. Its kind is part of the hash, because
// several kinds have the same fields.
func (d *digest) message(m any) {
	v := reflect.ValueOf(m)
	d.text(v.Type().Name())
	d.value(v)
}

// value hashes v and everything that it refers to. Functions are left out.
func (d *digest) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		d.flag(v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		d.num(uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		d.num(v.Uint())
	case reflect.Float32, reflect.Float64:
		d.num(math.Float64bits(v.Float()))
	case reflect.String:
		d.text(v.String())
	case reflect.Struct:
		for i := range v.NumField() {
			d.value(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		d.list(v)
	case reflect.Map:
		d.entries(v)
	case reflect.Interface:
		if d.flag(!v.IsNil()) {
			d.value(v.Elem())
		}
	case reflect.Pointer:
		if d.flag(!v.IsNil()) {
			d.pointer(v)
		}
	}
}

// flag hashes b and returns it.
func (d *digest) flag(b bool) bool {
	if b {
		d.buf = append(d.buf, 1)
	} else {
		d.buf = append(d.buf, 0)
	}
	return b
}

func (d *digest) list(v reflect.Value) {
	bytes := v.Type().Elem().Kind() == reflect.Uint8
	switch {
	case bytes && v.Kind() == reflect.Slice:
		d.bytes(v.Bytes())
	case bytes:
		for i := range v.Len() {
			d.buf = append(d.buf, byte(v.Index(i).Uint()))
		}
	default:
		d.num(uint64(v.Len()))
		for i := range v.Len() {
			d.value(v.Index(i))
		}
	}
}

// entries hashes a map, whatever the order of its iteration.
func (d *digest) entries(m reflect.Value) {
	var sums []uint64
	for key, value := range m.Seq2() {
		entry := digest{hash: xxhash.New()}
		entry.value(key)
		entry.value(value)
		sums = append(sums, entry.sum())
	}
	slices.Sort(sums)
	d.value(reflect.ValueOf(sums))
}

func (d *digest) pointer(v reflect.Value) {
	if !v.CanInterface() { // an unexported field
		v = reflect.NewAt(v.Type().Elem(), v.UnsafePointer())
	}
	switch p := v.Interface().(type) {
	case proto.Message:
		d.text(string(p.ProtoReflect().Descriptor().Name()))
		d.bytes(wire.Marshal(p))
	case *ledger.Version:
		d.bytes(p.Bytes())
	case *ledger.State, *history.Tasks:
		// What these hold was hashed on its way in.
	case wire.RunnerAnswer, wire.RunnerOrder: // oneofs, whose names hb.proto fixes
		d.text(v.Type().Elem().Name())
		d.value(v.Elem())
	default:
		d.value(v.Elem())
	}
}
