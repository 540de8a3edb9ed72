# One libFuzzer program for each <name>_fuzz.cpp here, and a test that lets it search for 5 s, starting from the
# kept corpus. What it finds new goes into the build tree; an input that breaks it does too, and its name is printed:
#
#   build/asan/tests/fuzz/json_fuzz <that file>        breaks again
#
# then the file joins tests/fuzz/corpus/<name>/, so that it is tried first from then on.
if(NOT P2P_FUZZ)
  return()
endif()

function(p2p_fuzz name library)
  add_executable(${name}_fuzz ${name}_fuzz.cpp)
  target_link_libraries(${name}_fuzz PRIVATE ${library})
  p2p_fuzz_coverage(${name}_fuzz)
  target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)

  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${name})
  set(broke ${CMAKE_CURRENT_BINARY_DIR}/broke/${name})
  file(MAKE_DIRECTORY ${found} ${broke} ${corpus})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.dict)
    set(dictionary -dict=${CMAKE_CURRENT_SOURCE_DIR}/${name}.dict)
  endif()
  # libFuzzer writes into the first folder and only reads the second.
  add_test(NAME fuzz.${name} COMMAND ${name}_fuzz ${found} ${corpus} -artifact_prefix=${broke}/ ${dictionary}
    -max_total_time=5 -timeout=5 -rss_limit_mb=2048 -print_final_stats=1)
  set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT 180 LABELS fuzz
    FAIL_REGULAR_EXPRESSION "Is the code instrumented for coverage")   # it would search blindly, and pass
endfunction()

p2p_fuzz(audit_report p2p_audit)
p2p_fuzz(access_table p2p_auth)
p2p_fuzz(backup "p2p_cli;p2p_system")
p2p_fuzz(broadcast_options p2p_fleet)
p2p_fuzz(channel p2p_channel)
p2p_fuzz(copy_message p2p_files)
p2p_fuzz(env_file "p2p_cli;p2p_system")
p2p_fuzz(facts "p2p_facts;p2p_system")
p2p_fuzz(gossip_packet p2p_gossip)
p2p_fuzz(gossip_stream p2p_gossip)
find_package(ZLIB REQUIRED)
p2p_fuzz(history "p2p_history;ZLIB::ZLIB")
p2p_fuzz(host_claim p2p_pki)
p2p_fuzz(http_head p2p_net)
p2p_fuzz(job_request "p2p_jobs;p2p_system")
p2p_fuzz(job_text "p2p_cli;p2p_system")
p2p_fuzz(journal_export "p2p_records;p2p_system")
p2p_fuzz(ignore_rules p2p_deploy)
p2p_fuzz(inventory p2p_access)
p2p_fuzz(json p2p_base)
p2p_fuzz(jwt p2p_auth)
p2p_fuzz(config "p2p_cli;p2p_system")
p2p_fuzz(log_query "p2p_records;p2p_system")
p2p_fuzz(lzw "p2p_gossip;p2p_testing")
p2p_fuzz(method_path p2p_bridge)
p2p_fuzz(package p2p_deploy)
p2p_fuzz(peer_caller p2p_peer)
p2p_fuzz(peer_frame "p2p_peer;p2p_testing")
p2p_fuzz(pki p2p_pki)
p2p_fuzz(proc_texts p2p_system)
p2p_fuzz(root_request p2p_root_helper)
p2p_fuzz(rpc_envelope p2p_service_layer)
p2p_fuzz(rule p2p_model)
p2p_fuzz(serf_message p2p_gossip)
p2p_fuzz(service_store "p2p_service_store;p2p_system")
p2p_fuzz(service_toml p2p_hosting)
p2p_fuzz(shell p2p_shell)
p2p_fuzz(token p2p_auth)
p2p_fuzz(tunnel p2p_tunnel)
