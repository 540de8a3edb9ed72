p2p_folder(base
  HEADERS backoff.hpp file_io.hpp staged_file.hpp
    byte_block.hpp clock.hpp digest.hpp empty_buffer.hpp endpoint.hpp executor.hpp json.hpp json_parts.hpp log.hpp log_deduplicator.hpp log_line.hpp log_ring.hpp log_sink.hpp
    lower_case.hpp memory_budget.hpp pool_job.hpp process_limits.hpp published.hpp random.hpp read_only_mount.hpp read_text.hpp result.hpp returned_memory.hpp secret.hpp
    tally.hpp text_encoding.hpp toml.hpp trimmed.hpp unique_fd.hpp units.hpp user_name.hpp utf8.hpp transient_error.hpp calendar_time.hpp
  SOURCES base64url.cpp clock.cpp digest.cpp endpoint.cpp json.cpp json_assembler.cpp json_builder.cpp json_index.cpp json_parts.cpp
    json_reader.cpp json_repeated_keys.cpp json_write.cpp log.cpp log_deduplicator.cpp
    log_line.cpp log_ring.cpp log_sink.cpp memory_budget.cpp process_limits.cpp random.cpp read_only_mount.cpp secret.cpp text_encoding.cpp toml.cpp units.cpp user_name.cpp
    transient_error.cpp returned_memory.cpp utf8.cpp calendar_time.cpp file_io.cpp staged_file.cpp
  TESTS backoff_test.cpp staged_file_test.cpp
    clock_test.cpp digest_test.cpp endpoint_test.cpp json_kept_text_test.cpp json_test.cpp json_write_test.cpp
    log_deduplicator_test.cpp log_ring_test.cpp log_sink_test.cpp
    log_test.cpp memory_budget_test.cpp process_limits_test.cpp read_text_test.cpp secret_test.cpp text_encoding_test.cpp toml_test.cpp units_test.cpp transient_error_test.cpp calendar_time_test.cpp)
target_link_libraries(p2p_base PUBLIC fmt::fmt PRIVATE OpenSSL::Crypto Boost::json simdjson::simdjson)
if(BUILD_TESTING)   # simdjson's path for processors without vector instructions
  add_test(NAME base.plain_processor COMMAND p2p_base_test --gtest_filter=Json*)
  set_tests_properties(base.plain_processor PROPERTIES LABELS unit TIMEOUT 600 ENVIRONMENT SIMDJSON_FORCE_IMPLEMENTATION=fallback)
endif()
