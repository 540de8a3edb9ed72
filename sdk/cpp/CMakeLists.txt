# libp2psdk.so: what the node and every service share. It refers to no symbol of the node. It needs nothing else of the
# repository: a project that fetches it with FetchContent gets this folder alone.
include(${CMAKE_CURRENT_SOURCE_DIR}/cmake/P2PService.cmake)
set(kind SHARED)
if(P2P_PORTABLE)   # it loads no services in C++
  set(kind STATIC)
endif()
add_library(p2psdk ${kind}
  src/base64.cpp src/blocking.cpp src/broadcast.cpp src/context.cpp src/convert.cpp src/error.cpp src/frames.cpp src/logger.cpp src/map.cpp
  src/method.cpp src/nearest.cpp src/service.cpp src/value.cpp src/waiting.cpp)
add_library(p2p::sdk ALIAS p2psdk)
target_include_directories(p2psdk PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include)
# JSON text is parsed and written by the same code as in the node. A project that fetches the SDK alone links against this
# library, but its services run with the node's.
if(PROJECT_IS_TOP_LEVEL)
  target_sources(p2psdk PRIVATE src/json.cpp)
  if(kind STREQUAL SHARED)   # otherwise the program brings them
    target_sources(p2psdk PRIVATE ${P2P_JSON_SOURCES})
  endif()
  target_include_directories(p2psdk PRIVATE ${PROJECT_SOURCE_DIR}/src/core)
  target_link_libraries(p2psdk PRIVATE Boost::json fmt::fmt simdjson::simdjson)
endif()
target_compile_features(p2psdk PUBLIC cxx_std_23)
target_compile_options(p2psdk PRIVATE -fvisibility=hidden -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wold-style-cast)
# Its functions call each other directly, and may be inlined: none is replaced by another library's.
target_compile_options(p2psdk PRIVATE -fno-semantic-interposition)
# Loaded with the program, never later: thread-local frames need no call to find them.
target_compile_options(p2psdk PRIVATE -ftls-model=initial-exec)
if(P2P_RELEASE)   # tests load it without the node; a sanitizer's symbols, though, come from the program
  target_link_options(p2psdk PRIVATE LINKER:-z,defs)
endif()
if(COMMAND p2p_fuzz_coverage)
  p2p_fuzz_coverage(p2psdk)
endif()
set_target_properties(p2psdk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

if(BUILD_TESTING AND PROJECT_IS_TOP_LEVEL)
  add_executable(p2p_sdk_test
    tests/base64_test.cpp tests/context_test.cpp tests/convert_test.cpp tests/declaration_test.cpp tests/logger_test.cpp tests/method_test.cpp
    tests/nearest_test.cpp tests/stream_test.cpp tests/task_test.cpp tests/value_test.cpp)
  target_link_libraries(p2p_sdk_test PRIVATE p2psdk GTest::gtest_main)
  p2p_unoptimized_test(p2p_sdk_test)
  add_test(NAME sdk COMMAND p2p_sdk_test)
  set_tests_properties(sdk PROPERTIES LABELS unit TIMEOUT 300)
endif()
