package com.yammer.metrics.core;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** A meter whose count is kept by another process. Only a class in this package can extend and register a meter. */
public final class RemoteMeter extends Meter {
    private final LongSupplier count;

    private RemoteMeter(MetricsRegistry registry, LongSupplier count) {
        super(registry.newScheduledThreadPool(2, "meter-tick"), "events", TimeUnit.SECONDS, Clock.defaultClock());
        this.count = count;
    }

    /** Has no effect if the name is registered. */
    public static void register(MetricsRegistry registry, MetricName name, LongSupplier count) {
        registry.getOrAdd(name, new RemoteMeter(registry, count));
    }

    @Override
    public long count() {
        return count.getAsLong();
    }
}
