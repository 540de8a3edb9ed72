# libp2ptesting.so: the test kit of <p2p/testing.hpp>. It is apart from libp2psdk.so, which every node loads.
#
# It reads service.toml and the defaults of parameters with the node's own parsers. A project that fetches the SDK gets this
# folder with its first p2p_add_service_test, so that it needs their libraries only then.
set(base ${p2p_admin_SOURCE_DIR}/src/core/base)
add_library(p2ptesting SHARED cluster_harness.cpp replaced_calls.cpp service_harness.cpp simulated_loop.cpp simulated_node.cpp
  harness_health.cpp simulated_fleet.cpp simulated_limits.cpp simulated_store.cpp
  ${base}/json/json_write.cpp ${base}/text/text_encoding.cpp ${base}/text/toml.cpp
  ${base}/text/utf8.cpp ${base}/../model/check_warnings.cpp ${base}/../model/error_table.cpp ${base}/../model/method_path.cpp
  ${base}/../model/check_verdict.cpp ${base}/../model/var_type.cpp)
add_library(p2p::testing ALIAS p2ptesting)
get_directory_property(version DIRECTORY ${p2p_admin_SOURCE_DIR} DEFINITION PROJECT_VERSION)
target_compile_definitions(p2ptesting PRIVATE "P2P_TESTING_VERSION=\"${version}\"")
target_include_directories(p2ptesting PRIVATE ${p2p_admin_SOURCE_DIR}/src/core)
target_compile_options(p2ptesting PRIVATE -fvisibility=hidden ${P2P_COLD_FLAGS})
target_link_libraries(p2ptesting PUBLIC p2psdk PRIVATE fmt::fmt)
# A test links libp2psdk.so itself, so this library needs no path to it.
set_target_properties(p2ptesting PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} SKIP_BUILD_RPATH TRUE INSTALL_RPATH "")

if(NOT p2p_admin_IS_TOP_LEVEL)   # there libp2psdk.so has no JSON text
  include(${p2p_admin_SOURCE_DIR}/cmake/JsonLibraries.cmake)
  find_package(tomlplusplus REQUIRED)
  target_include_directories(p2ptesting SYSTEM PRIVATE $<TARGET_PROPERTY:tomlplusplus::tomlplusplus,INTERFACE_INCLUDE_DIRECTORIES>)
  target_sources(p2ptesting PRIVATE ../src/json.cpp ${P2P_JSON_SOURCES})
  target_link_libraries(p2ptesting PRIVATE Boost::json simdjson::simdjson)
  return()
endif()
target_link_libraries(p2ptesting PRIVATE p2p_options)

if(TARGET p2p_package)   # beside libp2psdk.so, because p2p-admin-dev is the same for all processors
  install(TARGETS p2ptesting DESTINATION lib/p2p_admin COMPONENT p2p-admin)
  add_dependencies(p2p_package p2ptesting)
endif()

if(BUILD_TESTING)
  add_executable(p2p_service_harness_test cluster_harness_test.cpp service_harness_test.cpp simulated_fleet_test.cpp)
  target_link_libraries(p2p_service_harness_test PRIVATE p2ptesting GTest::gmock_main)
  p2p_unoptimized_test(p2p_service_harness_test)
  add_test(NAME service_harness COMMAND p2p_service_harness_test)
  set_tests_properties(service_harness PROPERTIES LABELS "unit;threads" TIMEOUT 300)
  add_dependencies(p2p_threads p2p_service_harness_test)

  # A program of its own, because the precompiled header is made without -fdeclspec.
  add_executable(p2p_shared_results_test shared_results_test.cpp)
  target_link_libraries(p2p_shared_results_test PRIVATE p2ptesting GTest::gmock_main)
  target_compile_options(p2p_shared_results_test PRIVATE -O0 -fdeclspec)
  add_test(NAME shared_results COMMAND p2p_shared_results_test)
  set_tests_properties(shared_results PROPERTIES LABELS unit TIMEOUT 300)

  foreach(probe fleet_probe store_probe)
    add_executable(p2p_${probe} ${probe}.cpp)
    target_compile_definitions(p2p_${probe} PRIVATE P2P_PROBE_IN_KIT)
    target_link_libraries(p2p_${probe} PRIVATE p2ptesting)
    set_target_properties(p2p_${probe} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
    target_compile_options(p2p_${probe} PRIVATE -O0)
  endforeach()
endif()
