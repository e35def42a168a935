package main

import (
	"kstorage/internal/cli"
	"kstorage/internal/tools/election"
)

// electionsResult is the part of status that --plan-elections adds.
type electionsResult struct {
	Partitions election.Plan   `json:"partitions"`
	Files      election.Files  `json:"files"`
	Steps      []election.Step `json:"steps"`
}

// planElections writes the files for Kafka's tools.
func (s *session) planElections(
	o *statusOptions, lost election.Lost, outage *election.Outage,
) (*electionsResult, error) {
	s.warnOfNoDryRun("--" + o.planElections.Name)
	plan := election.NewPlan(outage.Partitions, lost)
	s.WarnAll(plan.Warnings(outage, lost))
	inFiles := plan.ForFiles()
	files, err := inFiles.WriteFiles(o.planElections.Value)
	if err != nil {
		return nil, err
	}
	if files != (election.Files{}) {
		s.Warn(election.FilesWarning)
	}
	steps := s.electionSteps(&o.ClusterOptions, plan, lost, outage)
	return &electionsResult{Partitions: inFiles, Files: files, Steps: cli.NotNull(steps)}, nil
}
