find_package(CLI11 REQUIRED)
find_package(LibArchive REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(cli
  HEADERS
    cli_context.hpp process_1.hpp program.hpp
    command_line/command.hpp command_line/completion.hpp command_line/confirmation.hpp command_line/help.hpp command_line/invocation.hpp
    command_line/parser.hpp command_line/suggestions.hpp command_line/unquoted_command.hpp
    commands/backup/archive_reader.hpp commands/backup/contents.hpp commands/backup/layout.hpp commands/backup/restore_state.hpp
    commands/backup/snapshot.hpp commands/backup/state_owner.hpp commands/backup/write_backup.hpp
    commands/calls/broadcast.hpp commands/calls/broadcast_results.hpp commands/calls/call.hpp commands/calls/call_arguments.hpp
    commands/calls/methods.hpp commands/calls/parameters.hpp commands/calls/unnamed_parameters.hpp
    commands/client/console.hpp
    commands/cluster/status.hpp commands/cluster/top.hpp
    commands/deploy/deployment_lines.hpp commands/deploy/deployment_marks.hpp commands/deploy/rollout_view.hpp
    commands/doctor/cluster.hpp commands/doctor/machine.hpp commands/doctor/network.hpp commands/doctor/node.hpp commands/doctor/programs.hpp
    commands/doctor/report.hpp
    commands/help/cheat.hpp
    commands/jobs/job_following.hpp commands/jobs/job_groups.hpp commands/jobs/job_output.hpp commands/jobs/job_summary.hpp commands/jobs/job_text.hpp
    commands/jobs/run.hpp
    commands/node/join_cluster.hpp commands/node/network_start.hpp commands/node/run_node.hpp
    commands/records/audit_lines.hpp commands/records/events.hpp commands/records/trace.hpp
    commands/self_test/checks.hpp commands/self_test/cluster.hpp commands/self_test/environment.hpp commands/self_test/node.hpp
    commands/self_test/report.hpp
    commands/services/develop.hpp
    connection/contexts.hpp connection/credential.hpp connection/hints.hpp connection/node_selection.hpp connection/node_session.hpp
    connection/saved_tokens.hpp connection/secret_file.hpp connection/transport.hpp connection/user_login.hpp
    output/cells.hpp output/changes.hpp output/details.hpp output/errors.hpp output/formats.hpp output/lists.hpp output/log_lines.hpp
    output/problem_texts.hpp output/table.hpp output/terminal.hpp output/watch.hpp
    settings/config_reader.hpp settings/config_sources.hpp settings/environment.hpp
  SOURCES
    cli_context.cpp process_1.cpp program.cpp
    command_line/command.cpp command_line/completion.cpp command_line/confirmation.cpp command_line/help.cpp command_line/invocation.cpp
    command_line/parser.cpp command_line/suggestions.cpp command_line/unquoted_command.cpp
    commands/table.cpp
    commands/access/context.cpp commands/access/keys.cpp commands/access/login.cpp commands/access/token.cpp commands/access/user.cpp
    commands/backup/archive_reader.cpp commands/backup/backup.cpp commands/backup/contents.cpp commands/backup/layout.cpp
    commands/backup/restore_state.cpp commands/backup/snapshot.cpp commands/backup/state_owner.cpp commands/backup/write_backup.cpp
    commands/calls/bench.cpp commands/calls/broadcast.cpp commands/calls/broadcast_results.cpp commands/calls/cache.cpp commands/calls/call.cpp
    commands/calls/call_arguments.cpp commands/calls/explain.cpp commands/calls/mcp.cpp commands/calls/methods.cpp commands/calls/parameters.cpp
    commands/calls/unnamed_parameters.cpp
    commands/client/client.cpp commands/client/console.cpp
    commands/cluster/drain.cpp commands/cluster/health.cpp commands/cluster/nodes.cpp commands/cluster/status.cpp commands/cluster/top.cpp
    commands/cluster/unit.cpp
    commands/deploy/deploy.cpp commands/deploy/deployment_lines.cpp commands/deploy/deployment_marks.cpp commands/deploy/rollout_view.cpp
    commands/doctor/cluster.cpp commands/doctor/doctor.cpp commands/doctor/machine.cpp commands/doctor/network.cpp commands/doctor/node.cpp
    commands/doctor/programs.cpp commands/doctor/report.cpp
    commands/help/capabilities.cpp commands/help/cheat.cpp commands/help/completions.cpp commands/help/help.cpp
    commands/jobs/job_following.cpp commands/jobs/job_groups.cpp commands/jobs/job_output.cpp commands/jobs/job_summary.cpp commands/jobs/job_text.cpp
    commands/jobs/jobs.cpp commands/jobs/run.cpp
    commands/node/config.cpp commands/node/join_cluster.cpp commands/node/network_start.cpp commands/node/run_node.cpp
    commands/records/audit.cpp commands/records/audit_lines.cpp commands/records/events.cpp commands/records/logs.cpp commands/records/trace.cpp
    commands/self_test/api_checks.cpp commands/self_test/broadcast_checks.cpp commands/self_test/cache_checks.cpp commands/self_test/call_checks.cpp
    commands/self_test/checks.cpp commands/self_test/cluster.cpp commands/self_test/environment.cpp commands/self_test/failure_checks.cpp
    commands/self_test/node.cpp commands/self_test/report.cpp commands/self_test/test.cpp
    commands/services/develop.cpp commands/services/service.cpp
    connection/contexts.cpp connection/credential.cpp connection/hints.cpp connection/node_selection.cpp connection/node_session.cpp
    connection/saved_tokens.cpp connection/secret_file.cpp connection/transport.cpp connection/user_login.cpp
    output/cells.cpp output/changes.cpp output/details.cpp output/errors.cpp output/formats.cpp output/lists.cpp output/log_lines.cpp
    output/problem_texts.cpp output/table.cpp output/terminal.cpp output/watch.cpp
    settings/config_reader.cpp settings/config_reader_environment.cpp settings/config_sources.cpp settings/environment.cpp
  TESTS
    process_1_test.cpp
    command_line/completion_test.cpp command_line/help_test.cpp command_line/parser_test.cpp command_line/reference_test.cpp
    commands/calls/broadcast_results_test.cpp commands/calls/broadcast_test.cpp commands/calls/call_test.cpp commands/calls/parameters_test.cpp
    commands/calls/unnamed_parameters_test.cpp
    commands/client/console_test.cpp
    commands/cluster/top_test.cpp
    commands/deploy/deployment_lines_test.cpp
    commands/doctor/cluster_test.cpp commands/doctor/machine_test.cpp commands/doctor/network_test.cpp commands/doctor/node_test.cpp
    commands/doctor/programs_test.cpp
    commands/jobs/job_output_test.cpp commands/jobs/run_test.cpp
    commands/records/audit_lines_test.cpp commands/records/events_test.cpp commands/records/trace_test.cpp
    commands/self_test/report_test.cpp
    connection/contexts_test.cpp connection/credential_test.cpp connection/saved_tokens_test.cpp connection/transport_test.cpp
    connection/user_login_test.cpp
    output/cells_test.cpp output/changes_test.cpp output/errors_test.cpp output/formats_test.cpp output/pages_test.cpp output/problem_texts_test.cpp
    output/table_test.cpp output/terminal_test.cpp
    settings/config_reader_test.cpp)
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
