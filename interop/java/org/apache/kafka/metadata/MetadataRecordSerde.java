package org.apache.kafka.metadata;

import java.nio.ByteBuffer;
import java.util.ResourceBundle;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.Readable;
import org.apache.kafka.common.protocol.Writable;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.common.serialization.AbstractApiMessageSerde;

/**
 * Takes the place of Kafka's class, and so makes a server a future release. The server decides as it does today, but
 * its metadata log has a level, a feature, a record type and a plain field that no present release knows.
 *
 * <p>future.properties on the class path names the type of partition record that has the new field. It also says
 * whether that record has a new version, and whether the log has the new record type.
 */
public class MetadataRecordSerde extends AbstractApiMessageSerde {
    public static final MetadataRecordSerde INSTANCE = new MetadataRecordSerde();

    private static final ResourceBundle FUTURE = ResourceBundle.getBundle("future");
    private static final short WIDER_TYPE = MetadataRecordType.valueOf(FUTURE.getString("wider.record")).id();
    private static final int VERSION_STEP = Boolean.parseBoolean(FUTURE.getString("new.version")) ? 1 : 0;
    private static final boolean HAS_FUTURE_TYPE = Boolean.parseBoolean(FUTURE.getString("new.type"));

    private static final short LEVEL = MetadataVersion.latestProduction().featureLevel();
    private static final short FUTURE_LEVEL = 99;
    private static final String FEATURE = "group.version";
    private static final String FUTURE_FEATURE = "future.version";
    private static final byte TYPE = (byte) MetadataRecordType.NO_OP_RECORD.id();
    private static final byte FUTURE_TYPE = 99;

    // A record begins with a byte each for the frame's version, its type and its version.
    private static final int TYPE_AT = 1;
    private static final int VERSION_AT = 2;
    private static final int FIELD_AT = 3 + 4 + 16; // after PartitionId and TopicId
    private static final int FIELD = 7;

    @Override
    public ApiMessage apiMessageFor(short type) {
        return MetadataRecordType.fromId(type).newMetadataRecord();
    }

    @Override
    public int recordSize(ApiMessageAndVersion record, ObjectSerializationCache unused) {
        return encode(record).length;
    }

    @Override
    public void write(ApiMessageAndVersion record, ObjectSerializationCache unused, Writable out) {
        out.writeByteArray(encode(record));
    }

    @Override
    public ApiMessageAndVersion read(Readable in, int size) {
        byte[] bytes = in.readArray(size);
        if (bytes[TYPE_AT] == FUTURE_TYPE) {
            bytes[TYPE_AT] = TYPE;
        } else if (bytes[TYPE_AT] == WIDER_TYPE) {
            bytes[VERSION_AT] -= VERSION_STEP;
            int rest = FIELD_AT + Integer.BYTES;
            ByteBuffer narrower = ByteBuffer.allocate(size - Integer.BYTES);
            bytes = narrower.put(bytes, 0, FIELD_AT).put(bytes, rest, size - rest).array();
        }
        ApiMessageAndVersion record = super.read(new ByteBufferAccessor(ByteBuffer.wrap(bytes)), bytes.length);
        return replace(record, FUTURE_LEVEL, LEVEL, FUTURE_FEATURE, FEATURE);
    }

    private byte[] encode(ApiMessageAndVersion present) {
        ApiMessageAndVersion record = replace(present, LEVEL, FUTURE_LEVEL, FEATURE, FUTURE_FEATURE);
        ObjectSerializationCache cache = new ObjectSerializationCache();
        byte[] bytes = new byte[super.recordSize(record, cache)];
        super.write(record, cache, new ByteBufferAccessor(ByteBuffer.wrap(bytes)));
        if (HAS_FUTURE_TYPE && bytes[TYPE_AT] == TYPE) {
            bytes[TYPE_AT] = FUTURE_TYPE;
        } else if (bytes[TYPE_AT] == WIDER_TYPE) {
            bytes[VERSION_AT] += VERSION_STEP;
            ByteBuffer wider = ByteBuffer.allocate(bytes.length + Integer.BYTES);
            return wider.put(bytes, 0, FIELD_AT).putInt(FIELD).put(bytes, FIELD_AT, bytes.length - FIELD_AT).array();
        }
        return bytes;
    }

    /** Replaces a level of metadata.version, and the name of another feature. */
    private static ApiMessageAndVersion replace(
        ApiMessageAndVersion record, short level, short newLevel, String feature, String newFeature
    ) {
        if (!(record.message() instanceof FeatureLevelRecord original)) {
            return record;
        }
        FeatureLevelRecord copy = original.duplicate();
        if (copy.name().equals(feature)) {
            copy.setName(newFeature);
        } else if (copy.name().equals(MetadataVersion.FEATURE_NAME) && copy.featureLevel() == level) {
            copy.setFeatureLevel(newLevel);
        }
        return new ApiMessageAndVersion(copy, record.version());
    }
}
