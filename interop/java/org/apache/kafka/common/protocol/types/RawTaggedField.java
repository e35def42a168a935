package org.apache.kafka.common.protocol.types;

import java.util.Arrays;
import org.apache.kafka.common.message.RequestHeaderData;

/**
 * Takes the place of Kafka's class, and so makes a server refuse tag 0 in request header 2, as Kafka 4.5 does.
 *
 * <p>Kafka 4.5 has that tag in header 3 (KIP-1313), so its RequestHeaderData.read throws for an older header. Kafka 4.4
 * creates a RawTaggedField at the same place. Both use that method for the header inside an Envelope too.
 */
public class RawTaggedField {
    private final int tag;
    private final byte[] data;

    public RawTaggedField(int tag, byte[] data) {
        if (tag == 0 && isInRequestHeader()) {
            throw new RuntimeException("Tag 0 is not valid for version 2");
        }
        this.tag = tag;
        this.data = data;
    }

    private static boolean isInRequestHeader() {
        String header = RequestHeaderData.class.getName();
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(f -> f.getClassName().equals(header)));
    }

    public int tag() {
        return tag;
    }

    public byte[] data() {
        return data;
    }

    public int size() {
        return data.length;
    }

    @Override
    public boolean equals(Object o) {
        return o instanceof RawTaggedField other && tag == other.tag && Arrays.equals(data, other.data);
    }

    @Override
    public int hashCode() {
        return tag ^ Arrays.hashCode(data);
    }
}
