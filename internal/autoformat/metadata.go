package autoformat

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/backup"
	"kstorage/internal/client"
	"kstorage/internal/raft"
	"kstorage/internal/wire"
)

// readMetadata fetches the committed metadata, up to the high watermark that the leader reports first. Unlike a backup,
// it sends only the requests of a replica, which every node may send. Each read continues where the last one has ended.
func (m *host) readMetadata(ctx context.Context, leader *wire.Client, r report) (*backup.Backup, error) {
	if m.log.ClusterID != r.ClusterID {
		m.log = client.LogReader{ClusterID: r.ClusterID}
	}
	err := m.log.CatchUp(ctx, client.LogSource{
		Epoch: r.epoch,
		Send: func(ctx context.Context, q raft.Request) (kmsg.Response, error) {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			return send(ctx, leader, q, nil)
		},
		Refused: func(api kmsg.Key, top, partition raft.Code) error { return refusal{api, int16(cmp.Or(top, partition))} },
	}, raft.Unknown)
	if err == nil {
		return m.log.Backup(), nil
	}
	m.log = client.LogReader{}
	if errors.As(err, new(client.StallError)) { // without its offset, so that the text is the same for each attempt
		err = errors.New("no committed records")
	}
	return nil, err
}
