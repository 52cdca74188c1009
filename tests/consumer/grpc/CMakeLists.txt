cmake_minimum_required(VERSION 3.25)
project(Greeter LANGUAGES CXX)

if(CORACLE_SOURCE)
  include(FetchContent)
  FetchContent_Declare(Coracle SOURCE_DIR ${CORACLE_SOURCE})
  FetchContent_MakeAvailable(Coracle)
else()
  find_package(Coracle REQUIRED COMPONENTS grpc)
endif()

add_executable(greeter greeter.cc)
coracle_add_grpc(greeter greeter.proto common/text.proto)

# Does not list the file that it imports, as if another library had compiled that file.
add_library(importer OBJECT EXCLUDE_FROM_ALL)
coracle_add_grpc(importer greeter.proto)
