"""gRPC's interoperability cases with python3-grpcio. Needs interop_pb2 on the path.

  with_grpcio.py serve - [CERTIFICATE KEY]       prints `port=N`
  with_grpcio.py call ADDRESS [CERTIFICATE KEY]
"""
import concurrent.futures
import pathlib
import queue
import sys
import unittest

import grpc
import interop_pb2 as pb
from google.protobuf.empty_pb2 import Empty

SERVICE = "grpc.testing.TestService"
METHODS = {"EmptyCall": ("unary_unary", Empty, Empty),
           "UnaryCall": ("unary_unary", pb.UnaryRequest, pb.Piece),
           "StreamingInputCall": ("stream_unary", pb.Piece, pb.Total),
           "StreamingOutputCall": ("unary_stream", pb.StreamRequest, pb.Piece),
           "FullDuplexCall": ("stream_stream", pb.StreamRequest, pb.Piece)}
SENT, WISHED = (27182, 8, 1828, 45904), (31415, 9, 2653, 58979)
INITIAL = ("x-grpc-test-echo-initial", "test_initial_metadata_value")
TRAILING = ("x-grpc-test-echo-trailing-bin", b"\xab\xab\xab")
FILES = [pathlib.Path(name).read_bytes() for name in sys.argv[3:]]


def zeros(size, kind=pb.Piece, /, **more):
    return kind(payload={"body": bytes(size)}, **more)


def wish(wished, sent):
    return zeros(sent, pb.StreamRequest, wishes=[{"size": wished}])


def echo_metadata(context):
    given = context.invocation_metadata()
    context.send_initial_metadata([each for each in given if each[0] == INITIAL[0]])
    context.set_trailing_metadata([each for each in given if each[0] == TRAILING[0]])


def echo_status(request, context):
    for code in grpc.StatusCode:
        if 0 < request.status.code == code.value[0]:
            context.abort(code, request.status.message)


class Service:
    def EmptyCall(self, request, _):
        return request

    def UnaryCall(self, request, context):
        context.set_compression(grpc.Compression.Gzip)
        echo_metadata(context)
        echo_status(request, context)
        return zeros(request.size)

    def StreamingInputCall(self, pieces, _):
        return pb.Total(size=sum(len(each.payload.body) for each in pieces))

    def StreamingOutputCall(self, request, context):
        echo_status(request, context)
        return (zeros(each.size) for each in request.wishes)

    def FullDuplexCall(self, requests, context):
        echo_metadata(context)
        for request in requests:
            yield from self.StreamingOutputCall(request, context)


def serve():
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [
        grpc.method_handlers_generic_handler(SERVICE, {
            name: getattr(grpc, f"{kind}_rpc_method_handler")(
                getattr(Service(), name), request.FromString, reply.SerializeToString)
            for name, (kind, request, reply) in METHODS.items()})])
    port = (server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([FILES[::-1]]))
            if FILES else server.add_insecure_port("127.0.0.1:0"))
    server.start()
    print(f"port={port}", flush=True)
    server.wait_for_termination()


class Cases(unittest.TestCase):
    def setUp(self):
        direct = [("grpc.enable_http_proxy", 0)]
        self.channel = self.enterContext(
            grpc.secure_channel(sys.argv[2], grpc.ssl_channel_credentials(FILES[0]), direct)
            if FILES else grpc.insecure_channel(sys.argv[2], direct))
        grpc.channel_ready_future(self.channel).result(100)
        for name, (kind, request, reply) in METHODS.items():
            setattr(self, name, getattr(self.channel, kind)(
                f"/{SERVICE}/{name}", request.SerializeToString, reply.FromString))
        requests = queue.Queue()
        self.send, self.requests = requests.put, iter(requests.get, None)
        self.addCleanup(self.send, None)
        self.large = zeros(271828, pb.UnaryRequest, size=314159)

    def test_empty_unary(self):
        self.assertEqual(self.EmptyCall(Empty()), Empty())

    def test_large_unary(self):
        self.assertTrue(self.UnaryCall(self.large) == zeros(314159))

    def test_client_streaming(self):
        self.assertEqual(self.StreamingInputCall(map(zeros, SENT)).size, 74922)

    def test_server_streaming(self):
        request = pb.StreamRequest(wishes=[{"size": size} for size in WISHED])
        self.assertTrue(list(self.StreamingOutputCall(request)) == list(map(zeros, WISHED)))

    def test_ping_pong(self, compression=None):
        replies = self.FullDuplexCall(self.requests, compression=compression)
        for wished, sent in zip(WISHED, SENT):
            self.send(wish(wished, sent))
            self.assertTrue(next(replies) == zeros(wished))
        self.send(None)
        self.assertEqual(list(replies), [])

    def test_empty_stream(self):
        self.assertEqual(list(self.FullDuplexCall(iter([]))), [])

    def test_custom_metadata(self):
        stream = self.FullDuplexCall(iter([wish(314159, 271828)]), metadata=[INITIAL, TRAILING])
        self.assertEqual(len(list(stream)), 1)
        for call in (stream, self.UnaryCall.with_call(self.large, metadata=[INITIAL, TRAILING])[1]):
            self.assertIn(INITIAL, call.initial_metadata())
            self.assertIn(TRAILING, call.trailing_metadata())

    def test_status_code_and_message(self, text="test status message"):
        status = {"code": 2, "message": text}
        for call in (self.UnaryCall.future(pb.UnaryRequest(status=status)),
                     self.FullDuplexCall(iter([pb.StreamRequest(status=status)]))):
            self.assertEqual((call.code().name, call.details()), ("UNKNOWN", text))

    def test_special_status_message(self):
        self.test_status_code_and_message(
            "\t\ntest with whitespace\r\nand Unicode BMP \u263a and non-BMP \U0001f608\t\n")

    def test_unimplemented_method(self, service=SERVICE):
        call = self.channel.unary_unary(f"/{service}/UnimplementedCall").future(b"")
        self.assertEqual(call.code().name, "UNIMPLEMENTED")

    def test_unimplemented_service(self):
        self.test_unimplemented_method("grpc.testing.UnimplementedService")

    def cancel(self, call):
        call.cancel()
        self.assertEqual(call.code().name, "CANCELLED")
        self.test_empty_unary()

    def test_cancel_after_begin(self):
        self.cancel(self.StreamingInputCall.future(self.requests))

    def test_cancel_after_first_response(self):
        call = self.FullDuplexCall(self.requests)
        self.send(wish(WISHED[0], SENT[0]))
        next(call)
        self.cancel(call)

    def test_timeout_on_sleeping_server(self):
        call = self.FullDuplexCall(self.requests, timeout=0.001)
        self.send(zeros(SENT[0], pb.StreamRequest))
        self.assertEqual(call.code().name, "DEADLINE_EXCEEDED")

    def test_gzip(self):
        self.test_ping_pong(grpc.Compression.Gzip)


if sys.argv[1] == "serve":
    serve()
else:
    unittest.main(argv=sys.argv[:1])
