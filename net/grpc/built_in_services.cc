// Health checks and reflection. Their messages are handled by the numbers of their fields:
// generated classes would collide with those of a program that has its own copy of these .proto
// files.
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/text_format.h>

#include <algorithm>

#include <coracle/net/grpc_server.h>

namespace coracle::net {
namespace {

namespace pb = google::protobuf;

pb::UnknownFieldSet& raw_fields(pb::Empty& message) {
  return *pb::Empty::GetReflection()->MutableUnknownFields(&message);
}

const pb::UnknownField* find_field(pb::Empty& message, int number, pb::UnknownField::Type type) {
  const pb::UnknownFieldSet& all = raw_fields(message);
  for (int at = all.field_count(); at-- > 0;) {
    if (all.field(at).number() == number && all.field(at).type() == type) return &all.field(at);
  }
  return nullptr;
}

std::optional<std::string> text_field(pb::Empty& message, int number) {
  const pb::UnknownField* const field =
      find_field(message, number, pb::UnknownField::TYPE_LENGTH_DELIMITED);
  return field == nullptr ? std::nullopt : std::optional<std::string>(field->length_delimited());
}

// So that grpcurl can check the health, too.
const pb::DescriptorPool& health_pool() {
  static pb::DescriptorPool pool;
  [[maybe_unused]] static const pb::FileDescriptor* const built = [] {
    pb::FileDescriptorProto file;
    pb::TextFormat::ParseFromString(R"(
      name: "grpc/health/v1/health.proto" package: "grpc.health.v1" syntax: "proto3"
      message_type { name: "HealthCheckRequest"
        field { name: "service" number: 1 type: TYPE_STRING } }
      message_type { name: "HealthCheckResponse"
        field { name: "status" number: 1 type_name: "ServingStatus" }
        enum_type { name: "ServingStatus"
          value { name: "UNKNOWN" number: 0 } value { name: "SERVING" number: 1 }
          value { name: "NOT_SERVING" number: 2 } value { name: "SERVICE_UNKNOWN" number: 3 } } }
      service { name: "Health"
        method { name: "Check" input_type: "HealthCheckRequest" output_type: "HealthCheckResponse" }
        method { name: "Watch" input_type: "HealthCheckRequest" output_type: "HealthCheckResponse"
          server_streaming: true } })",
                                    &file);
    return pool.BuildFile(file);
  }();
  return pool;
}

// The fields of a ServerReflectionRequest, and those of its response.
constexpr int kByFileName = 3;
constexpr int kBySymbol = 4;
constexpr int kByExtension = 5;
constexpr int kExtensionsOfType = 6;
constexpr int kListServices = 7;
constexpr int kOriginalRequest = 2;
constexpr int kFiles = 4;
constexpr int kExtensionNumbers = 5;
constexpr int kServices = 6;
constexpr int kReflectionError = 7;

const pb::FileDescriptor* file_asked_for(pb::Empty& request, const pb::DescriptorPool& pool) {
  if (const auto name = text_field(request, kByFileName)) return pool.FindFileByName(*name);
  if (const auto symbol = text_field(request, kBySymbol))
    return pool.FindFileContainingSymbol(*symbol);
  pb::Empty asked;
  asked.ParseFromString(text_field(request, kByExtension).value_or(""));
  const pb::Descriptor* const type = pool.FindMessageTypeByName(text_field(asked, 1).value_or(""));
  const pb::UnknownField* const number = find_field(asked, 2, pb::UnknownField::TYPE_VARINT);
  if (type == nullptr || number == nullptr) return nullptr;
  const pb::FieldDescriptor* const extension =
      pool.FindExtensionByNumber(type, static_cast<int>(number->varint()));
  return extension == nullptr ? nullptr : extension->file();
}

void add_with_imports(const pb::FileDescriptor* first, pb::UnknownFieldSet& to) {
  std::vector files{first};
  for (std::size_t at = 0; at < files.size(); ++at) {
    pb::FileDescriptorProto file;
    files[at]->CopyTo(&file);
    files[at]->CopyJsonNameTo(&file);
    to.AddLengthDelimited(1, file.SerializeAsString());
    for (int each = 0; each < files[at]->dependency_count(); ++each) {
      if (std::ranges::count(files, files[at]->dependency(each)) == 0)
        files.push_back(files[at]->dependency(each));
    }
  }
}

// Returns    the field of the response that `answer` belongs in.
int look_up(pb::Empty& request, const std::vector<std::string>& services,
            pb::UnknownFieldSet& answer) {
  if (text_field(request, kListServices)) {
    for (const std::string& name : services) {
      pb::Empty service;
      raw_fields(service).AddLengthDelimited(1, name);
      answer.AddLengthDelimited(1, service.SerializeAsString());
    }
    return kServices;
  }
  for (const pb::DescriptorPool* pool : {pb::DescriptorPool::generated_pool(), &health_pool()}) {
    if (const pb::FileDescriptor* file = file_asked_for(request, *pool)) {
      add_with_imports(file, answer);
      return kFiles;
    }
    if (const pb::Descriptor* type =
            pool->FindMessageTypeByName(text_field(request, kExtensionsOfType).value_or(""))) {
      std::vector<const pb::FieldDescriptor*> extensions;
      pool->FindAllExtensions(type, &extensions);
      answer.AddLengthDelimited(1, type->full_name());
      for (const pb::FieldDescriptor* each : extensions)
        answer.AddVarint(2, static_cast<std::uint64_t>(each->number()));
      return kExtensionNumbers;
    }
  }
  answer.AddVarint(1, static_cast<std::uint64_t>(GrpcCode::not_found));
  answer.AddLengthDelimited(2, "there is no such file or symbol");
  return kReflectionError;
}

}  // namespace

Task<> GrpcServer::report_health(GrpcContext& call, bool watches) {
  constexpr std::uint64_t kServing = 1;
  constexpr std::uint64_t kNotServing = 2;
  constexpr std::uint64_t kServiceUnknown = 3;
  call.set_streams(watches);
  pb::Empty request;
  co_await call.receive(request, /*is_due=*/true);
  const std::string service = text_field(request, 1).value_or("");
  if (!watches && !serving_.contains(service))
    throw GrpcError(GrpcCode::not_found, "there is no such service");
  Event& stopping = call.request().stopping();
  for (std::uint64_t told = 0; told == 0 || watches;) {
    const auto known = serving_.find(service);
    const std::uint64_t status = known == serving_.end()               ? kServiceUnknown
                                 : known->second && !stopping.is_set() ? kServing
                                                                       : kNotServing;
    if (std::exchange(told, status) != status) {
      pb::Empty reply;
      raw_fields(reply).AddVarint(1, status);
      Task<> sending = watches ? call.send(reply) : call.send_only(reply, nullptr);
      co_await std::move(sending);
    } else if (stopping.is_set()) {
      throw GrpcError(GrpcCode::unavailable, "the server is stopping");
    } else {
      co_await health_changed_.wait_until(deadline_after(now(), std::chrono::milliseconds(500)));
    }
  }
}

Task<> GrpcServer::reflect(GrpcContext& call) {
  pb::Empty request;
  while (co_await call.receive(request, /*is_due=*/false)) {
    pb::Empty answer;
    pb::Empty response;
    const int field = look_up(request, services_, raw_fields(answer));
    raw_fields(response).AddLengthDelimited(kOriginalRequest, request.SerializeAsString());
    raw_fields(response).AddLengthDelimited(field, answer.SerializeAsString());
    co_await call.send(response);
  }
}

}  // namespace coracle::net
