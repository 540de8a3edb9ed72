p2p_folder(base)
target_link_libraries(p2p_base PUBLIC fmt::fmt PRIVATE OpenSSL::Crypto Boost::json simdjson::simdjson)
if(BUILD_TESTING)   # simdjson's path for processors without vector instructions
  add_test(NAME base.plain_processor COMMAND p2p_base_test --gtest_filter=Json*)
  set_tests_properties(base.plain_processor PROPERTIES LABELS unit TIMEOUT 600 ENVIRONMENT SIMDJSON_FORCE_IMPLEMENTATION=fallback)
endif()
