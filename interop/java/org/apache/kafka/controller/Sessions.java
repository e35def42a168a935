package org.apache.kafka.controller;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.metadata.BrokerRegistration;

/**
 * Lets a controller look at the session of one broker. By itself it looks at all of them from time to time, and takes
 * the first one that has ended in the order of a hash map. A test could not predict which broker it fences when.
 */
public final class Sessions {
    private Sessions() { }

    /** Fences a broker if its session has ended. */
    public static CompletableFuture<Boolean> look(QuorumController controller, int broker) {
        return controller.appendWriteEvent("look", OptionalLong.empty(), () -> {
            ClusterControlManager cluster = controller.clusterControl();
            BrokerHeartbeatTracker tracker = cluster.heartbeatManager().tracker();
            Map<BrokerIdAndEpoch, Long> others = new HashMap<>();
            for (BrokerRegistration b : cluster.brokerRegistrations().values()) {
                BrokerIdAndEpoch key = new BrokerIdAndEpoch(b.id(), b.epoch());
                if (b.id() != broker) {
                    tracker.contactTime(key).ifPresent(time -> others.put(key, time));
                }
            }
            others.keySet().forEach(tracker::updateContactTime); // to now: they seem to be alive
            ControllerResult<Boolean> result = ControllerResult.of(List.of(), true);
            while (result.response() && result.records().isEmpty()) { // it begins with sessions of former epochs
                result = controller.replicationControl().maybeFenceOneStaleBroker();
            }
            others.forEach(tracker::updateContactTime);
            return result;
        });
    }
}
