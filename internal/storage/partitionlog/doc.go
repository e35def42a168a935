// Package partitionlog reads the files that a Kafka broker keeps for its partitions. It returns facts, and judges
// nothing. It writes no file.
//
//	LOG-DIRECTORY/
//	  replication-offset-checkpoint       the high watermark of each partition
//	  recovery-point-offset-checkpoint    how far each partition is known to be on the disk
//	  orders-0/
//	    partition.metadata                the topic id
//	    leader-epoch-checkpoint           the first offset of each leader epoch
//	    00000000000000000000.log          a segment, named after its first offset
//	    00000000000000000000.index
//	    00000000000000000000.timeindex
//
// A broker can have thousands of partitions, and its start waits for these reads. So ShowsAllFiles and LooksClosed
// pass a healthy partition quickly. List shows what any other one lacks, and only the methods that say so open a file.
//
// Package logdir finds the partitions of a log directory. Package raftlog reads and writes the metadata log.
package partitionlog
