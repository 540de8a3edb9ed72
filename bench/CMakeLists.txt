# Benchmarks: programs that print a table, never tests. Build them with the release preset.
add_executable(p2p_bench_local local_call.cpp local_call_services.cpp allocations.cpp)
target_include_directories(p2p_bench_local PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(p2p_bench_local PRIVATE p2p_framework p2p_cache)
p2p_precompiled(p2p_bench_local calls hot)

add_executable(p2p_bench_redis_hit redis_hit.cpp)
target_include_directories(p2p_bench_redis_hit PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(p2p_bench_redis_hit PRIVATE p2p_cache PkgConfig::hiredis)
p2p_precompiled(p2p_bench_redis_hit calls hot)

add_executable(p2p_bench_hub_clients hub_clients.cpp)
target_link_libraries(p2p_bench_hub_clients PRIVATE p2p_tunnel p2p_peer)
p2p_precompiled(p2p_bench_hub_clients calls hot)

add_executable(p2p_bench_delay_line delay_line.cpp)
add_executable(p2p_bench_raw_epoll raw_epoll.cpp)
add_executable(p2p_bench_http_load http_load.cpp)
add_executable(p2p_bench_raw_frames raw_frames.cpp)
target_include_directories(p2p_bench_raw_frames PRIVATE ${PROJECT_SOURCE_DIR})
foreach(program p2p_bench_delay_line p2p_bench_raw_epoll p2p_bench_http_load p2p_bench_raw_frames)
  target_link_libraries(${program} PRIVATE p2p_options)
endforeach()

find_package(OpenSSL REQUIRED)
target_link_libraries(p2p_bench_http_load PRIVATE OpenSSL::SSL)

# gRPC is there once `./run bench` has installed it; nothing else asks for it.
find_program(P2P_PROTOC protoc)
find_program(P2P_GRPC_PLUGIN grpc_cpp_plugin)
find_path(P2P_GRPC_HEADERS grpcpp/grpcpp.h)
find_path(P2P_PROTOBUF_HEADERS google/protobuf/message.h)
if(P2P_PROTOC AND P2P_GRPC_PLUGIN AND P2P_GRPC_HEADERS AND P2P_PROTOBUF_HEADERS)
  set(made ${CMAKE_CURRENT_BINARY_DIR}/ping.pb.cc ${CMAKE_CURRENT_BINARY_DIR}/ping.grpc.pb.cc)
  add_custom_command(OUTPUT ${made} DEPENDS contenders/ping.proto
    COMMAND ${P2P_PROTOC} --cpp_out=${CMAKE_CURRENT_BINARY_DIR} --grpc_out=${CMAKE_CURRENT_BINARY_DIR}
      --plugin=protoc-gen-grpc=${P2P_GRPC_PLUGIN} -I ${CMAKE_CURRENT_SOURCE_DIR}/contenders ping.proto)
  add_executable(p2p_bench_grpc contenders/grpc_ping.cpp ${made})
  target_include_directories(p2p_bench_grpc PRIVATE ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
  target_link_libraries(p2p_bench_grpc PRIVATE grpc++ grpc gpr absl_synchronization protobuf)
endif()
