# A library of its own for p2p_as_root and the service `system`, which do not link the rest of base.
add_library(p2p_spawn STATIC processes/spawn.cpp)
target_include_directories(p2p_spawn PUBLIC ${PROJECT_SOURCE_DIR}/src/core)
target_compile_options(p2p_spawn PRIVATE $<TARGET_PROPERTY:p2p_options,INTERFACE_COMPILE_OPTIONS>)

p2p_folder(base EXCEPT processes/spawn.cpp)
target_link_libraries(p2p_base PUBLIC fmt::fmt PRIVATE p2p_spawn OpenSSL::Crypto Boost::json simdjson::simdjson)
if(BUILD_TESTING)   # simdjson's path for processors without vector instructions
  add_test(NAME base.plain_processor COMMAND p2p_base_test --gtest_filter=Json*)
  set_tests_properties(base.plain_processor PROPERTIES LABELS unit TIMEOUT 600 ENVIRONMENT SIMDJSON_FORCE_IMPLEMENTATION=fallback)
endif()
