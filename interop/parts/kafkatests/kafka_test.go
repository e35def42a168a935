//go:build parts

package kafkatests

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	classesFlag    = flag.String("classes", "", "run only the classes whose simple names match this regular expression")
	controllerFlag = flag.String("controller", string(kstorage), "the controller to test: kstorage or kafka")
	resultsFlag    = flag.String("results", "", "keep results and logs in this directory, and resume from them")
)

// shortSubset has the methods that run with -short, by class. They wait for conditions, and none is in expected.txt.
var shortSubset = map[string][]string{
	"AclCommandTest": {"testAclCliWithAdminAPI", "testPatternTypesWithAdminAPIAndBootstrapController"},
	"BootstrapControllersIntegrationTest": {
		"testDescribeClusterByControllers", "testDescribeConfigs", "testDescribeMetadataQuorumByControllers",
		"testUpdateFeatures", "testUpdateFeaturesByControllers",
	},
	"BrokerRegistrationRequestTest": {
		"shouldRegisterWhenSupportedRangeAndNotMigrating", "shouldRejectRegistrationWhenFeatureLevelTooHigh",
		"shouldRejectRegistrationWithoutFeatureLevels",
	},
	"TopicCommandTest": {
		"testAlterWithInvalidPartitionCount", "testCreateWithInvalidReplicationFactor", "testCreateWithConfigs",
		"testInvalidTopicLevelConfig", "testTopicDeletion",
	},
}

func TestKafkaClusterTests(t *testing.T) {
	tested := controller(*controllerFlag)
	if tested != kstorage && tested != kafka {
		t.Fatalf("-controller is %q, but must be %s or %s", tested, kstorage, kafka)
	}
	expected, err := parseExpectations(expectedText)
	if err != nil {
		t.Fatal(err)
	}
	jars := fetchJars(t)
	classes := findClasses(t, jars)
	for _, class := range slices.Concat(slices.Sorted(maps.Keys(expected)), slices.Sorted(maps.Keys(shortSubset))) {
		if classes[class] == "" {
			t.Fatalf("Kafka has no cluster tests in a class %s: remove it from expected.txt and shortSubset", class)
		}
	}
	selected := selectClasses(t, classes)
	s := &suite{tested: tested, expected: expected, dir: resultsDir(t, tested), counts: map[outcome]int{}}
	s.jvm = newJVM(t, tested, jars)
	t.Cleanup(func() { s.report(t) })
	for _, class := range selected {
		t.Run(class, func(t *testing.T) {
			t.Parallel()
			s.testClass(t, class, classes[class])
		})
	}
}

func selectClasses(t *testing.T, classes map[string]string) []string {
	pattern, err := regexp.Compile(*classesFlag)
	if err != nil {
		t.Fatalf("-classes: %v", err)
	}
	selected := slices.DeleteFunc(slices.Sorted(maps.Keys(classes)), func(class string) bool {
		outsideSubset := testing.Short() && shortSubset[class] == nil
		return outsideSubset || !pattern.MatchString(class)
	})
	if len(selected) == 0 {
		t.Fatalf("-classes=%s selects none of the %d classes", pattern, len(classes))
	}
	return selected
}

// resultsDir returns the directory for results and logs. Without -results, only a failed run keeps it.
func resultsDir(t *testing.T, tested controller) string {
	if *resultsFlag != "" {
		dir, err := filepath.Abs(filepath.Join(*resultsFlag, string(tested)))
		if err != nil {
			t.Fatal(err)
		}
		if testing.Short() {
			return dir + "-short" // A whole run must not resume from parts of classes.
		}
		return dir
	}
	dir, err := os.MkdirTemp("", "kafkatests-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !t.Failed() {
			os.RemoveAll(dir)
		}
	})
	return dir
}

// A suite runs classes side by side, and sums up their results.
type suite struct {
	tested   controller
	expected expectations
	jvm      jvm
	dir      string

	mu      sync.Mutex
	classes int
	counts  map[outcome]int
}

func (s *suite) testClass(t *testing.T, class, fullName string) {
	methods := ".*"
	entries := s.expected[class]
	if testing.Short() {
		methods = strings.Join(shortSubset[class], "|")
		entries = nil
	}
	dir := filepath.Join(s.dir, class)
	results, err := readResults(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = s.jvm.run(fullName, methods, dir, t.TempDir())
		if err == nil {
			results, err = readResults(dir)
		}
	}
	if err != nil {
		s.fail(t, fmt.Sprintf("%s: %v", class, err), "")
		return
	}
	s.count(results)
	traces := map[string]string{}
	for _, r := range results {
		if r.Outcome == passed || r.Outcome == failed {
			traces[r.Name] = r.Detail
		}
	}
	for _, found := range judge(s.tested, results, entries) {
		s.fail(t, fmt.Sprintf("%s.%s %s", class, found.name, found.problem), traces[found.name])
	}
	for _, method := range shortSubset[class] {
		if _, ran := traces[method]; !ran {
			s.fail(t, fmt.Sprintf("%s.%s has not run: remove it from shortSubset", class, method), "")
		}
	}
}

func (s *suite) count(results []result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.classes++
	for _, r := range results {
		s.counts[r.Outcome]++
	}
}

// fail prints the stack trace at once, and logs only its first line. So the end of a run is a short list of problems.
func (s *suite) fail(t *testing.T, problem, trace string) {
	t.Helper()
	if trace == "" {
		t.Error(problem)
		return
	}
	fmt.Printf("%s:\n%s\n", problem, trace)
	exception, _, _ := strings.Cut(trace, "\n")
	t.Errorf("%s: %.200s", problem, exception)
}

// report prints to the standard output, because go test shows the log of a passed test only with -v.
func (s *suite) report(t *testing.T) {
	fmt.Printf("With the controller of %s, %d of %d tests in %d classes have passed.\n",
		s.tested, s.counts[passed], s.counts[passed]+s.counts[failed], s.classes)
	fmt.Printf("Not run: %d variants on combined nodes, and %d that Kafka disables.\n",
		s.counts[combined], s.counts[disabled])
	if t.Failed() {
		t.Logf("The logs are in %s. To compare a class, run it with -classes=NAME -controller=kafka.", s.dir)
		return
	}
	fmt.Printf("Failures, all of which expected.txt explains: %d.\n", s.counts[failed])
}
