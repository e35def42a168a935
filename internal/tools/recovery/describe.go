package recovery

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// describeTimeout is how long a voter that accepts connections may take to respond.
const describeTimeout = 3 * time.Second

var errWaitsUnderAuto = errors.New("its controller has not started, because --auto waits for the others")

// DescribeVoter is the Describe of check, which has no credentials.
func DescribeVoter(voter remote.Member) (*health.Quorum, error) {
	if err := Connect(context.Background(), wire.Dial, voter.Address).Err; err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), describeTimeout)
	defer cancel()
	client := remote.NewClient(voter.Address, remote.Options{Self: wire.Self{ClientID: "kstorage"}})
	defer client.Close()
	q, err := client.As(&voter).DescribeQuorum(ctx)
	switch {
	case err == nil:
		return q, nil
	case remote.IsOtherCluster(err):
		return nil, remote.Classify(err)
	case errors.Is(err, kerr.NotLeaderForPartition):
		return nil, nil
	case remote.Classify(err).Cause == remote.Refused:
		return nil, ErrUndescribed
	}
	// The listener of --auto serves no DescribeQuorum, and refuses DescribeCluster.
	_, err = client.DescribeCluster(ctx, remote.Broker)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return nil, errWaitsUnderAuto
	}
	return nil, ErrUndescribed
}
