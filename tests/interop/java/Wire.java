import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;

import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.requests.ResponseHeader;

/** One connection, on which Kafka's own classes write requests and read responses in a given version. */
final class Wire implements AutoCloseable {
    static final int TIMEOUT_MS = 60_000;

    private final Socket socket;
    private final DataInputStream in;
    private int correlationId;

    Wire(String address) throws IOException {
        int colon = address.lastIndexOf(':');
        socket = new Socket(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
        socket.setSoTimeout(TIMEOUT_MS);
        socket.setTcpNoDelay(true);
        in = new DataInputStream(socket.getInputStream());
    }

    @SuppressWarnings("unchecked")
    <R extends ApiMessage> R call(ApiMessage request, int version) throws IOException {
        ApiKeys api = ApiKeys.forId(request.apiKey());
        RequestHeader header = new RequestHeader(api, (short) version, "answers", ++correlationId);
        ByteBuffer bytes = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array());

        ByteBuffer frame = ByteBuffer.wrap(in.readNBytes(in.readInt()));
        if (ResponseHeader.parse(frame, api.responseHeaderVersion((short) version)).correlationId() != correlationId)
            throw new IllegalStateException("the response to another request");
        ApiMessage response = api.messageType.newResponse();
        response.read(new ByteBufferAccessor(frame), (short) version);
        if (frame.hasRemaining())
            throw new IllegalStateException(frame.remaining() + " bytes after the response");
        return (R) response;
    }

    static String error(short code) {
        return code == 0 ? "ok" : Errors.forCode(code).name();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
