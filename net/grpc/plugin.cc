// protoc-gen-coracle: writes NAME.coracle.h, with a base class and a client for each service of
// NAME.proto.
#include <google/protobuf/compiler/code_generator.h>
#include <google/protobuf/compiler/cpp/names.h>
#include <google/protobuf/compiler/plugin.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/printer.h>
#include <google/protobuf/io/zero_copy_stream.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace {

namespace pb = google::protobuf;
using Variables = std::map<std::string, std::string>;

// As protobuf does, it adds `_` to a keyword.
std::string identifier_for(const std::string& name) {
  constexpr std::string_view kKeywords =
      " alignas alignof and and_eq asm auto bitand bitor bool break case catch char char8_t "
      "char16_t char32_t class co_await co_return co_yield compl concept const const_cast "
      "consteval constexpr constinit continue decltype default delete do "
      "double dynamic_cast else enum explicit export extern false float for friend goto if inline "
      "int long mutable namespace new noexcept not not_eq nullptr operator or or_eq private "
      "protected public register reinterpret_cast requires return short signed sizeof static "
      "static_assert static_cast struct switch template this thread_local throw true try typedef "
      "typeid typename union unsigned using virtual void volatile wchar_t while xor xor_eq ";
  return kKeywords.find(" " + name + " ") == std::string_view::npos ? name : name + "_";
}

std::string namespace_of(const std::string& package) {
  const std::size_t dot = package.find('.');
  return dot == std::string::npos ? identifier_for(package)
                                  : identifier_for(package.substr(0, dot)) +
                                        "::" + namespace_of(package.substr(dot + 1));
}

// A message or a method may have the usual name.
std::string class_for(const pb::ServiceDescriptor& service, std::string suffix) {
  const std::string name(service.name());
  while (service.FindMethodByName(name + suffix) != nullptr ||
         service.file()->pool()->FindFileContainingSymbol(std::string(service.full_name()) +
                                                          suffix) != nullptr)
    suffix += '_';
  return name + suffix;
}

// The generated classes have members of their own.
std::string function_for(const pb::MethodDescriptor& method) {
  const std::string given(method.name());
  std::string name = identifier_for(given);
  while (name == "GrpcService" || name == "add_grpc_method" || name == "channel_" ||
         (name != given && method.service()->FindMethodByName(name) != nullptr))
    name += '_';
  return name;
}

Variables variables_of(const pb::MethodDescriptor& method) {
  const std::string net = "::coracle::net::";
  const std::string request = pb::compiler::cpp::QualifiedClassName(method.input_type());
  const std::string reply = pb::compiler::cpp::QualifiedClassName(method.output_type());
  const std::string both = "<" + request + ", " + reply + ">";
  const bool reads = method.client_streaming();
  const bool writes = method.server_streaming();
  const std::string parameter = reads ? "" : "const " + request + "& request";
  return {
      {"net", net},
      {"base", class_for(*method.service(), "Base")},
      {"method", std::string(method.name())},
      {"name", function_for(method)},
      {"path", "/" + std::string(method.service()->full_name()) + "/" + std::string(method.name())},
      {"returned", writes ? "" : reply},
      {"input", reads ? net + "GrpcReader<" + request + ">" : "const " + request + "&"},
      {"output", writes ? ", " + net + "GrpcWriter<" + reply + ">" : ""},
      {"result", reads || writes ? net + "GrpcStream" + both : reply},
      {"parameter", parameter},
      {"comma", reads ? "" : ", "},
      {"begin", reads || writes ? "open" + both : "call<" + reply + ">"},
      {"argument", reads    ? "nullptr"
                   : writes ? "&request"
                            : "request"}};
}

void print_service(pb::io::Printer& out, const pb::ServiceDescriptor& service) {
  const Variables own{{"base", class_for(service, "Base")},
                      {"client", class_for(service, "Client")},
                      {"full", std::string(service.full_name())}};
  const auto for_methods = [&](const char* text) {
    for (int at = 0; at < service.method_count(); ++at)
      out.Print(variables_of(*service.method(at)), text);
  };
  out.Print(own, R"(
class $base$ : public ::coracle::net::GrpcService {
 public:
  $base$() : GrpcService("$full$") {
)");
  for_methods("    add_grpc_method(\"$method$\", &$base$::$name$);\n");
  out.Print("  }\n");
  for_methods(R"(
  virtual ::coracle::Task<$returned$> $name$($net$GrpcContext&, $input$$output$) {
    throw $net$GrpcError($net$GrpcCode::unimplemented, "$path$ is not implemented");
  }
)");
  out.Print(own, R"(};

class $client$ {
 public:
  explicit $client$(::coracle::net::GrpcChannel& channel) : channel_(&channel) {}
)");
  for_methods(R"(
  [[nodiscard]] ::coracle::Task<$result$> $name$($parameter$) const {
    return channel_->$begin$("$path$", $argument$, nullptr);
  }
  [[nodiscard]] ::coracle::Task<$result$> $name$($parameter$$comma$$net$GrpcCall& call) const {
    return channel_->$begin$("$path$", $argument$, &call);
  }
)");
  out.Print("\n private:\n  ::coracle::net::GrpcChannel* channel_;\n};\n");
}

class Generator final : public pb::compiler::CodeGenerator {
  [[nodiscard]] std::uint64_t GetSupportedFeatures() const override {
    return FEATURE_PROTO3_OPTIONAL;
  }

  bool Generate(const pb::FileDescriptor* file, const std::string& /*parameter*/,
                pb::compiler::GeneratorContext* context, std::string* /*error*/) const override {
    const std::string stem = pb::compiler::StripProto(file->name());
    const std::unique_ptr<pb::io::ZeroCopyOutputStream> stream(context->Open(stem + ".coracle.h"));
    pb::io::Printer out(stream.get(), '$');
    out.Print("// Made by protoc-gen-coracle from $stem$.proto.\n#pragma once\n\n", "stem", stem);
    for (const char* side : {"client", "server"})
      out.Print("#include <coracle/net/grpc_$side$.h>\n", "side", side);
    out.Print("\n#include \"$stem$.pb.h\"\n", "stem", stem);
    if (!file->package().empty())
      out.Print("\nnamespace $name$ {\n", "name", namespace_of(std::string(file->package())));
    for (int at = 0; at < file->service_count(); ++at) print_service(out, *file->service(at));
    if (!file->package().empty()) out.Print("\n}\n");
    return true;
  }
};

}  // namespace

int main(int argc, char** argv) {
  const Generator generator;
  return pb::compiler::PluginMain(argc, argv, &generator);
}
