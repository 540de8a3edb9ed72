find_package(CLI11 REQUIRED)
find_package(LibArchive REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(cli
  HEADERS changes.hpp claim_access.hpp confirmation.hpp coordinator_address.hpp credential.hpp saved_tokens.hpp user_login.hpp broadcast_results.hpp
    broadcast_body.hpp call_parameters.hpp call_target.hpp cells.hpp cheat_sheet.hpp client_environment.hpp command.hpp commands.hpp commands/groups.hpp
    error_output.hpp completion.hpp config_reader.hpp config_sources.hpp console.hpp contexts.hpp join_cluster.hpp network_start.hpp details.hpp direct_logs.hpp
    environment.hpp event_lines.hpp help.hpp invocation.hpp lists.hpp live_names.hpp local_config.hpp log_lines.hpp method_hint.hpp method_page.hpp
    node_config.hpp node_session.hpp node_rows.hpp not_found_hints.hpp output.hpp parameters.hpp parser.hpp problem_texts.hpp process_1.hpp program.hpp secret_file.hpp
    status_page.hpp suggestions.hpp table.hpp terminal.hpp top_page.hpp tour.hpp trace_rows.hpp transport.hpp waiting.hpp watch.hpp cli_context.hpp
    doctor/cluster.hpp doctor/machine.hpp doctor/node.hpp doctor/programs.hpp doctor/report.hpp self_test/checks.hpp self_test/cluster.hpp
    self_test/environment.hpp self_test/node.hpp self_test/report.hpp verbs/verbs.hpp doctor/network.hpp unnamed_parameters.hpp loading_service.hpp
    result_printer.hpp unquoted_command.hpp deployment_lines.hpp deployment_marks.hpp package_upload.hpp audit_lines.hpp verbs/show_broadcast.hpp job_following.hpp job_output.hpp quit_key.hpp
    node_selection.hpp job_body.hpp job_groups.hpp job_lookup.hpp job_printer.hpp job_summary.hpp job_text.hpp rollout_view.hpp
    backup/archive_reader.hpp backup/contents.hpp backup/layout.hpp backup/restore_state.hpp backup/snapshot.hpp backup/state_owner.hpp
    backup/write_backup.hpp verbs/backup.hpp
  SOURCES changes.cpp claim_access.cpp confirmation.cpp coordinator_address.cpp credential.cpp saved_tokens.cpp user_login.cpp broadcast_results.cpp
    broadcast_body.cpp call_parameters.cpp call_target.cpp cells.cpp cheat_sheet.cpp client_environment.cpp commands.cpp commands/act.cpp
    commands/jobs.cpp commands/deploy.cpp commands/unit.cpp commands/develop.cpp commands/look.cpp commands/run.cpp commands/set_up.cpp error_output.cpp completion.cpp config_reader.cpp
    config_reader_environment.cpp config_sources.cpp console.cpp contexts.cpp join_cluster.cpp network_start.cpp details.cpp direct_logs.cpp environment.cpp
    event_lines.cpp help.cpp invocation.cpp lists.cpp live_names.cpp local_config.cpp log_lines.cpp method_hint.cpp method_page.cpp node_config.cpp
    node_session.cpp node_rows.cpp not_found_hints.cpp output.cpp parameters.cpp parser.cpp problem_texts.cpp process_1.cpp program.cpp secret_file.cpp status_page.cpp
    suggestions.cpp table.cpp terminal.cpp top_page.cpp tour.cpp trace_rows.cpp transport.cpp waiting.cpp watch.cpp doctor/cluster.cpp doctor/machine.cpp
    doctor/node.cpp doctor/programs.cpp doctor/report.cpp self_test/api_checks.cpp self_test/broadcast_checks.cpp self_test/cache_checks.cpp
    self_test/call_checks.cpp self_test/checks.cpp self_test/cluster.cpp self_test/failure_checks.cpp self_test/environment.cpp self_test/node.cpp
    self_test/report.cpp verbs/bench.cpp verbs/broadcast.cpp verbs/cache.cpp verbs/explain.cpp verbs/call.cpp verbs/capabilities.cpp verbs/cheat.cpp
    verbs/client.cpp verbs/completions.cpp verbs/config.cpp verbs/context.cpp verbs/develop.cpp verbs/doctor.cpp verbs/events.cpp verbs/health.cpp
    verbs/help.cpp verbs/logs.cpp verbs/mcp.cpp verbs/methods.cpp verbs/join_token.cpp verbs/keys.cpp verbs/login.cpp verbs/node_acts.cpp verbs/nodes.cpp
    verbs/run_node.cpp verbs/service.cpp verbs/status.cpp verbs/test.cpp verbs/token.cpp verbs/top.cpp verbs/trace.cpp verbs/user.cpp doctor/network.cpp
    unnamed_parameters.cpp loading_service.cpp result_printer.cpp unquoted_command.cpp deployment_lines.cpp deployment_marks.cpp package_upload.cpp
    verbs/deploy.cpp audit_lines.cpp verbs/audit.cpp verbs/unit.cpp job_following.cpp job_output.cpp
    verbs/jobs.cpp verbs/run_job.cpp quit_key.cpp
    node_selection.cpp job_body.cpp job_groups.cpp job_lookup.cpp job_printer.cpp job_summary.cpp job_text.cpp rollout_view.cpp
    backup/archive_reader.cpp backup/contents.cpp backup/layout.cpp backup/restore_state.cpp backup/snapshot.cpp backup/state_owner.cpp
    backup/write_backup.cpp verbs/backup.cpp
  TESTS problem_texts_test.cpp changes_test.cpp credential_test.cpp transport_test.cpp saved_tokens_test.cpp user_login_test.cpp broadcast_results_test.cpp
    broadcast_body_test.cpp cells_test.cpp error_output_test.cpp completion_test.cpp config_reader_test.cpp console_test.cpp contexts_test.cpp
    doctor/cluster_test.cpp doctor/machine_test.cpp event_lines_test.cpp help_test.cpp output_test.cpp pages_test.cpp parameters_test.cpp parser_test.cpp
    process_1_test.cpp table_test.cpp terminal_test.cpp top_page_test.cpp trace_rows_test.cpp self_test/report_test.cpp doctor/node_test.cpp
    doctor/programs_test.cpp doctor/network_test.cpp unnamed_parameters_test.cpp result_printer_test.cpp deployment_lines_test.cpp audit_lines_test.cpp job_output_test.cpp
    job_body_test.cpp)
target_link_libraries(p2p_cli PRIVATE CLI11::CLI11 fmt::fmt LibArchive::LibArchive ZLIB::ZLIB)
if(BUILD_TESTING)
  target_link_libraries(p2p_cli_test PRIVATE p2p_system fmt::fmt)
  target_compile_definitions(p2p_cli_test PRIVATE P2P_GOLDEN_DIR="${PROJECT_SOURCE_DIR}/tests/cli/golden")
endif()

# The program. The built-in service is linked in; the SDK lies beside it, as drop-in services are compiled against it.
add_executable(p2p_admin main.cpp)
target_link_libraries(p2p_admin PRIVATE p2p_cli p2p_system)
set_target_properties(p2p_admin PROPERTIES BUILD_RPATH "$ORIGIN" INSTALL_RPATH "$ORIGIN/../lib/p2p_admin")
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/sdk)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/cpp/include ${CMAKE_BINARY_DIR}/sdk/include SYMBOLIC)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/python ${CMAKE_BINARY_DIR}/sdk/python SYMBOLIC)
# The linker keeps the first copy of an inline function that several folders have compiled. The hot folders come first, so
# that it is not the copy that was compiled for size.
if(P2P_RELEASE)
  foreach(folder ${P2P_HOT_FOLDERS})
    target_link_options(p2p_admin PRIVATE "LINKER:--whole-archive,$<TARGET_FILE:p2p_${folder}>,--no-whole-archive")
  endforeach()
endif()
