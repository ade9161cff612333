package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/quic-go/quic-go"
)

// A line of input. When it is done, a result with the same ID is printed. `Of` names a connection or stream by the ID of
// the command that opened it.
type command struct {
	options
	ID, Of, Size int
	Do           string
	Data         []byte
	End          bool
	Code         uint64
}

type result map[string]any

var things sync.Map

func raw() {
	var lock sync.Mutex
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		go func() {
			r := result{"id": c.ID}
			describe(r, run(c, r))
			lock.Lock()
			defer lock.Unlock()
			output.Encode(r)
		}()
	}
}

func run(c command, r result) (err error) {
	ctx := context.Background()
	thing, _ := things.Load(c.Of)
	conn, _ := thing.(*quic.Conn)
	switch c.Do {
	case "dial":
		if conn, err = c.dial(ctx); err == nil {
			state := conn.ConnectionState().TLS
			r["resumed"], r["suite"], r["curve"] = state.DidResume, state.CipherSuite, state.CurveID
			r["names"] = state.PeerCertificates[0].DNSNames
		}
		thing = conn
	case "open":
		thing, err = conn.OpenStreamSync(ctx)
	case "openUni":
		thing, err = conn.OpenUniStreamSync(ctx)
	case "acceptUni":
		thing, err = conn.AcceptUniStream(ctx)
	case "closed":
		<-conn.Context().Done()
		return context.Cause(conn.Context())
	case "close":
		return conn.CloseWithError(0x100, "")
	case "migrate":
		var path *quic.Path
		if path, err = conn.AddPath(socket(c.From)); err != nil {
			return err
		}
		return errors.Join(path.Probe(ctx), path.Switch())
	case "write":
		if _, err = thing.(io.Writer).Write(c.Data); err == nil && c.End {
			err = thing.(io.Closer).Close()
		}
		return err
	case "read":
		if c.Size == 0 {
			r["data"], err = io.ReadAll(thing.(io.Reader))
			return err
		}
		data := make([]byte, c.Size)
		size, err := io.ReadFull(thing.(io.Reader), data)
		r["data"] = data[:size]
		return err
	case "reset":
		thing.(interface{ CancelWrite(quic.StreamErrorCode) }).CancelWrite(quic.StreamErrorCode(c.Code))
	case "stop":
		thing.(interface{ CancelRead(quic.StreamErrorCode) }).CancelRead(quic.StreamErrorCode(c.Code))
	}
	things.Store(c.ID, thing)
	return err
}

func describe(r result, err error) {
	var stream *quic.StreamError
	var application *quic.ApplicationError
	var transport *quic.TransportError
	var reset *quic.StatelessResetError
	switch {
	case err == nil:
	case errors.As(err, &stream):
		r["error"], r["code"] = "stream", stream.ErrorCode
	case errors.As(err, &application):
		r["error"], r["code"] = "connection", application.ErrorCode
	case errors.As(err, &transport):
		r["error"], r["code"] = "transport", transport.ErrorCode
	case errors.As(err, &reset):
		r["error"] = "stateless reset"
	default:
		r["error"] = err.Error()
	}
}
