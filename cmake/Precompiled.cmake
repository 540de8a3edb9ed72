# p2p_precompiled(<target> <set> <variant> [<option>...])
#
# Compiles <target> with the options, and with one of the sets of headers below. All targets with the same set and variant
# share one precompiled header, so they must pass the same options. The variant `test` adds GoogleTest.
#
# A set pays for a header that at least three batches include. Changing that header recompiles all users of the set.
set(P2P_HEADERS_std
  <algorithm> <atomic> <charconv> <chrono> <coroutine> <deque> <expected> <filesystem> <fstream> <functional> <map> <memory> <mutex>
  <optional> <ranges> <set> <string> <thread> <unordered_map> <variant> <vector> <boost/unordered/unordered_flat_map.hpp>
  <fmt/format.h>)
set(P2P_HEADERS_calls ${P2P_HEADERS_std} <p2p/convert.hpp> <p2p/method.hpp>
  core/base/secrets/digest.hpp core/base/endpoint.hpp core/base/files/file_io.hpp core/base/json/json.hpp core/base/log/log.hpp core/base/secrets/random.hpp
  core/model/call.hpp core/model/rule.hpp core/net/http_client/http_fetch.hpp core/net/http_server/http_server.hpp core/net/loop/loop.hpp
  core/state/state_dir.hpp
  calls/bridge/catalogue_view.hpp calls/bridge/node_selector.hpp calls/registry/call_runner.hpp calls/registry/rpc_methods.hpp)
set(P2P_HEADERS_features ${P2P_HEADERS_calls} <p2p/service.hpp>
  api/feature/feature.hpp api/feature/job_spec.hpp api/service_layer/change_route.hpp core/base/threads/pool_job.hpp
  core/model/documents/fields.hpp core/model/rights.hpp mesh/fleet/coordinator_table.hpp)
set(P2P_HEADERS_cli ${P2P_HEADERS_calls}
  programs/cli/cli_context.hpp programs/cli/command_line/invocation.hpp programs/cli/connection/node_selection.hpp
  programs/cli/connection/node_session.hpp programs/cli/output/lists.hpp programs/cli/settings/config_sources.hpp)

function(p2p_precompiled target set variant)
  if(NOT variant STREQUAL "test")   # clang refuses a precompiled header whose coverage option differs from the target's
    p2p_fuzz_coverage(${target})
  endif()
  target_compile_options(${target} PRIVATE ${ARGN})
  if(NOT CMAKE_UNITY_BUILD)   # a missing include must be noticed there, so only GoogleTest is precompiled
    if(NOT variant STREQUAL "test")
      return()
    endif()
    set(set none)
  endif()
  set(library p2p_headers_${set}_${variant})
  if(NOT TARGET ${library})   # an object library without code
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/${library}.cpp CONTENT "")
    add_library(${library} OBJECT ${PROJECT_BINARY_DIR}/${library}.cpp)
    target_link_libraries(${library} PRIVATE p2p_options fmt::fmt)
    target_include_directories(${library} PRIVATE $<TARGET_PROPERTY:p2p_cli,INTERFACE_INCLUDE_DIRECTORIES>)
    target_compile_options(${library} PRIVATE ${ARGN} "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")   # for ccache
    # With absolute paths, ccache never returns the precompiled header of another checkout.
    list(TRANSFORM P2P_HEADERS_${set} PREPEND ${PROJECT_SOURCE_DIR}/src/ REGEX "^[^<]" OUTPUT_VARIABLE headers)
    if(variant STREQUAL "test")
      list(APPEND headers <random> <gmock/gmock.h> <gtest/gtest.h>)
      target_link_libraries(${library} PRIVATE GTest::gmock)
    else()
      p2p_fuzz_coverage(${library})
    endif()
    target_precompile_headers(${library} PRIVATE ${headers})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${library})
endfunction()

# Sets <out> to the set for the current source directory.
function(p2p_header_set out)
  file(RELATIVE_PATH place ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  if(place STREQUAL src/programs/cli)
    set(${out} cli PARENT_SCOPE)
  elseif(place MATCHES "^src/(features/|programs/node|api/feature|api/service_layer|mesh/fleet)|^tests/example_feature")
    set(${out} features PARENT_SCOPE)
  elseif(place MATCHES "^src/")
    set(${out} calls PARENT_SCOPE)
  else()
    set(${out} std PARENT_SCOPE)
  endif()
endfunction()
