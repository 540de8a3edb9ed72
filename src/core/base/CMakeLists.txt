# A library of its own for p2p_as_root and the service `system`, which do not link the rest of base.
add_library(p2p_spawn STATIC processes/spawn.cpp)
target_include_directories(p2p_spawn PUBLIC ${PROJECT_SOURCE_DIR}/src/core)
target_compile_options(p2p_spawn PRIVATE $<TARGET_PROPERTY:p2p_options,INTERFACE_COMPILE_OPTIONS>)

# A library of its own, so that the programs that search no text do not link RE2.
add_library(p2p_text_search STATIC text/text_search.cpp)
target_include_directories(p2p_text_search PRIVATE ${PROJECT_SOURCE_DIR}/src/core)
target_compile_options(p2p_text_search PRIVATE $<TARGET_PROPERTY:p2p_options,INTERFACE_COMPILE_OPTIONS>)
include(${PROJECT_SOURCE_DIR}/cmake/StaticLibraries.cmake)
p2p_link_archives(p2p_text_search re2 absl_time)

p2p_folder(base EXCEPT processes/spawn.cpp text/text_search.cpp)
target_link_libraries(p2p_base PUBLIC fmt::fmt PRIVATE p2p_spawn OpenSSL::Crypto Boost::json simdjson::simdjson)
if(BUILD_TESTING)   # simdjson's path for processors without vector instructions
  add_test(NAME base.plain_processor COMMAND p2p_base_test --gtest_filter=Json*)
  set_tests_properties(base.plain_processor PROPERTIES LABELS unit TIMEOUT 600 ENVIRONMENT SIMDJSON_FORCE_IMPLEMENTATION=fallback)
endif()
