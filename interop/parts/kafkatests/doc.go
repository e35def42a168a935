// Package kafkatests runs Kafka's own cluster tests, unchanged, with kstorage as each controller. They are the methods
// with @ClusterTest, @ClusterTests or @ClusterTemplate in the test jars that pom.xml names.
//
// Kafka's test kit starts each controller as an object of the class kafka.server.ControllerServer. The class of that
// name in java/controller comes first on the class path, and starts a kstorage process. The brokers are Kafka's.
// Variants of a test on combined nodes do not run, because no process can be half kstorage.
//
// A run fails on each result that expected.txt does not predict, and on each entry there that names no test.
//
//	go -C interop/parts/kafkatests test -tags parts -timeout 4h -parallel 2 [FLAG]...
//
//	-short              run only the subset that .ci/run has
//	-classes=REGEXP     run only the classes whose simple names match
//	-controller=kafka   run with Kafka's controller, to see whether a failure is kstorage's
//	-results=DIR        keep results and logs in DIR, and do not run a class again whose results are there
package kafkatests
