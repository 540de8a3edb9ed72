# Black-box tests of the program over HTTP: each file starts nodes of its own on free ports of 127.0.0.1.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(name seed rpc error_table json_rpc token secret_rotation auth audit refusal config framing services reload_storm stop
    system hostile logs lists routes service_toml metrics stream examples threads threads_reload cluster cluster_join
    cluster_figures watchdog catalogue events service_events drain peer calls broadcast empty_selectors cache cache_loops cache_redis
    cache_secrecy cache_validity cache_redis_refusals openapi cluster_logs map copies crashes shown_accounts moving_service outside_http leftovers
    unix_socket host_python host_cpp host_crash host_limits host_hostile host_reload host_packages host_types memory timers exclusive program_updates
    deploy packages written_settings config_set page monitoring trace_export service_page session browser jobs job_permissions repeat
    out_of_memory documents privilege health_checks health_routing vars runbooks grants schedules notify notify_refusals receivers mail later_release
    program_runner program_process node_sdk_calls rights background
    program_folder program_requirements python_update unused_environments program_habits long_calls first_start
    concurrency python_threads rejected_events leaks
    host_nodejs nodejs_releases isolated_calls store_commands store_kits fleet_kits)
  add_test(NAME api.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(api.${name} PROPERTIES LABELS api TIMEOUT 900
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")   # all that ran passed, some did not run
endforeach()
add_test(NAME api.free_threaded_python COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/python_threads_test.py FreeThreaded)
set_tests_properties(api.free_threaded_python PROPERTIES LABELS api TIMEOUT 900 ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
set_tests_properties(api.cluster_join api.stop PROPERTIES RESOURCE_LOCK port_8001)   # as `demo`
# A node with several loops: under ThreadSanitizer as well.
set_tests_properties(api.threads api.threads_reload api.watchdog api.cache_loops PROPERTIES LABELS "api;threads")
add_dependencies(p2p_threads p2p_admin)
