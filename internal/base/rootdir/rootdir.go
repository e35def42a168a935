// Package rootdir has the directory below which the programs look for files that no option or setting names: an
// installed Kafka, the data of its images, and the table of volumes.
package rootdir

import "os"

// FS is the root directory. Tests replace it when they start, so that the Kafka of their machine has no effect on them.
var FS = os.DirFS("/")
