package installed

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"kstorage/features"
)

// machine has these files, and a link for each "NAME -> TARGET".
func machine(files []string, env map[string]string) Machine {
	root := fstest.MapFS{}
	for _, file := range files {
		name, target, isLink := strings.Cut(file, " -> ")
		root[inRoot(name)] = &fstest.MapFile{Mode: 0o755}
		if isLink {
			root[inRoot(name)] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(target)}
		}
	}
	lookup := func(name string) (string, bool) {
		value, ok := env[name]
		return value, ok
	}
	return Machine{Root: root, WorkingDir: "/work", Env: lookup, Program: "/usr/local/bin/kstorage"}
}

func TestFind(t *testing.T) {
	const jar = "/libs/kafka-clients-"
	for _, c := range []struct {
		name    string
		files   []string
		env     map[string]string
		program string
		config  string
		want    string // the release and the jar
	}{
		{name: "nothing", files: []string{"/opt/kafka/libs/kafka-tools-4.0.0.jar"}, config: "server.properties"},
		{name: "Apache's image", files: []string{"/opt/kafka" + jar + "4.1.1.jar"},
			want: "4.1 /opt/kafka/libs/kafka-clients-4.1.1.jar"},
		{name: "Bitnami's image", files: []string{"/opt/bitnami/kafka" + jar + "3.9.0.jar"},
			want: "3.9 /opt/bitnami/kafka/libs/kafka-clients-3.9.0.jar"},
		{name: "Confluent's image", files: []string{"/usr/share/java/kafka/kafka-clients-8.2.0-ccs.jar"},
			want: "4.2 /usr/share/java/kafka/kafka-clients-8.2.0-ccs.jar"},
		{name: "Confluent's server", files: []string{"/usr/share/java/kafka/kafka-clients-7.9.4-ce.jar"},
			want: "3.9 /usr/share/java/kafka/kafka-clients-7.9.4-ce.jar"},
		{name: "the oldest among equals",
			files: []string{"/opt/kafka" + jar + "4.10.0.jar", "/opt/kafka" + jar + "4.2.0.jar", "/usr" + jar + "4.3.0.jar"},
			want:  "4.2 /opt/kafka/libs/kafka-clients-4.2.0.jar"},
		{name: "a newer release reads the files of the newest known one", files: []string{"/opt/kafka" + jar + "5.0.0.jar"},
			want: features.NewestRelease().String() + " /opt/kafka/libs/kafka-clients-5.0.0.jar"},
		{name: "too old", files: []string{"/opt/kafka" + jar + "3.8.1.jar", "/usr" + jar + "4.3.0.jar"},
			want: "unsupported /opt/kafka/libs/kafka-clients-3.8.1.jar"},
		{name: "Confluent 6 is not Kafka 6", files: []string{"/usr/share/java/kafka/kafka-clients-6.2.0-ccs.jar"},
			want: "unsupported /usr/share/java/kafka/kafka-clients-6.2.0-ccs.jar"},
		{name: "the PATH before the usual places", env: map[string]string{"PATH": "/none:/bin:/b/bin"},
			files: []string{"/bin/kafka-server-start.sh -> /a/bin/kafka-server-start.sh", "/a/bin/kafka-server-start.sh",
				"/a" + jar + "4.2.0.jar", "/b/bin/kafka-server-start.sh", "/b" + jar + "4.0.0.jar",
				"/opt/kafka" + jar + "3.9.1.jar"},
			want: "4.2 /a/libs/kafka-clients-4.2.0.jar"},
		{name: "KAFKA_HOME before the PATH", env: map[string]string{"PATH": "/a/bin", "KAFKA_HOME": "/current"},
			files: []string{"/a/bin/kafka-server-start", "/a" + jar + "4.0.0.jar", "/current -> /b", "/b" + jar + "4.3.0.jar"},
			want:  "4.3 /current/libs/kafka-clients-4.3.0.jar"},
		{name: "a KAFKA_HOME without jars", env: map[string]string{"KAFKA_HOME": "/none"},
			files: []string{"/opt/kafka" + jar + "4.0.0.jar"}, want: "4.0 /opt/kafka/libs/kafka-clients-4.0.0.jar"},
		{name: "the file before KAFKA_HOME", env: map[string]string{"KAFKA_HOME": "/a"}, config: "config/kraft/s.properties",
			files: []string{"/a" + jar + "3.9.1.jar", "/work" + jar + "4.1.1.jar", jar + "4.0.0.jar"},
			want:  "4.1 libs/kafka-clients-4.1.1.jar"},
		{name: "Confluent's archive", config: "/c/etc/kafka/kraft/server.properties",
			files: []string{"/c/share/java/kafka/kafka-clients-7.9.0-ccs.jar"},
			want:  "3.9 /c/share/java/kafka/kafka-clients-7.9.0-ccs.jar"},
		{name: "Homebrew", env: map[string]string{"PATH": "/brew/bin"}, config: "/brew/etc/kafka/server.properties",
			files: []string{"/brew/bin/kafka-server-start -> ../Cellar/kafka/4.1.1/bin/kafka-server-start",
				"/brew/Cellar/kafka/4.1.1/bin/kafka-server-start", "/brew/Cellar/kafka/4.1.1/libexec" + jar + "4.1.1.jar"},
			want: "4.1 /brew/Cellar/kafka/4.1.1/libexec/libs/kafka-clients-4.1.1.jar"},
		{name: "a link to the file", config: "/etc/s.properties",
			files: []string{"/etc/s.properties -> ../k/config/s.properties", "/k" + jar + "4.0.0.jar"},
			want:  "4.0 /k/libs/kafka-clients-4.0.0.jar"},
		{name: "the program before the file", program: "kstorage", env: map[string]string{"PATH": "/bin"}, config: "s",
			files: []string{"/bin/kstorage -> /k/bin/kstorage", "/k/bin/kstorage", "/k" + jar + "4.3.0.jar",
				"/work" + jar + "4.0.0.jar"},
			want: "4.3 /k/libs/kafka-clients-4.3.0.jar beside the program"},
		{name: "a cycle of links", config: "/a/s", files: []string{"/a -> /b", "/b -> /a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := machine(c.files, c.env)
			m.Config = c.config
			if c.program != "" {
				m.Program = c.program
			}
			if got := describe(Find(m)); got != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

func describe(k *Kafka) string {
	switch {
	case k == nil:
		return ""
	case k.Unsupported != nil:
		return "unsupported " + k.Jar
	case k.BesideProgram:
		return k.Release.String() + " " + k.Jar + " beside the program"
	}
	return k.Release.String() + " " + k.Jar
}
