package lifecycle

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
)

// responseError is the nonzero error code of a response.
type responseError int16

func (e responseError) Error() string { return errorcode.Name(int16(e)) }

// checked completes the result of a request: an error code in the response is an error too.
func checked[R kmsg.Response](response kmsg.Response, err error) (R, error) {
	if err == nil && errorcode.Of(response) != 0 {
		err = responseError(errorcode.Of(response))
	}
	r, _ := response.(R)
	return r, err
}
