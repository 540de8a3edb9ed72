# The built-in service: written like a folder dropped into services/, but with an entry of its own name instead of
# an exported symbol, linked into the node.
add_library(p2p_system OBJECT
  background_jobs.cpp captured_output.cpp cgroup_limits.cpp command.cpp command_guard.cpp command_pool.cpp disk_usage.cpp metrics_calculator.cpp
  hidden_secrets.cpp host_facts.cpp job_commands.cpp job_items.cpp job_script.cpp kill_rules.cpp main.cpp mounts.cpp output_buffer.cpp parameter_validator.cpp private_folders.cpp proc_reader.cpp proc_texts.cpp process_signal.cpp
  process_texts.cpp process_usage.cpp processes.cpp run_commands.cpp run_jobs.cpp run_processes.cpp run_records.cpp run_units.cpp sampler.cpp
  settings.cpp spawned_process.cpp systemctl.cpp unit_outcome.cpp unit_texts.cpp)
target_compile_definitions(p2p_system PRIVATE P2P_BUILTIN=p2p_builtin_system)
p2p_batched(p2p_system)
target_link_libraries(p2p_system PUBLIC p2psdk Threads::Threads PRIVATE p2p_options p2p_spawn)

if(BUILD_TESTING)
  add_executable(p2p_system_test
    tests/captured_output_test.cpp tests/cgroup_limits_test.cpp tests/command_guard_test.cpp tests/command_pool_test.cpp
    tests/command_test.cpp tests/command_time_test.cpp tests/disk_usage_test.cpp tests/fake_runtime.cpp tests/hidden_secrets_test.cpp tests/job_commands_test.cpp tests/output_buffer_test.cpp tests/metrics_calculator_test.cpp tests/kill_rules_test.cpp
    tests/mounts_test.cpp tests/proc_texts_test.cpp tests/process_texts_test.cpp tests/process_usage_test.cpp
    tests/processes_test.cpp tests/sampler_test.cpp tests/settings_test.cpp tests/system_processes_test.cpp tests/system_records_test.cpp
    tests/system_test.cpp tests/system_units_test.cpp tests/unit_outcome_test.cpp tests/unit_texts_test.cpp)
  target_link_libraries(p2p_system_test PRIVATE p2p_system p2p_options GTest::gmock_main)
  p2p_unoptimized_test(p2p_system_test)
  add_test(NAME system COMMAND p2p_system_test)
  set_tests_properties(system PROPERTIES LABELS "unit;threads" TIMEOUT 300)
  add_dependencies(p2p_threads p2p_system_test)
endif()
