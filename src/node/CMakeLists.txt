p2p_folder(node
  HEADERS access_control.hpp access_store.hpp access_survey.hpp access_sync.hpp cache_metrics.hpp config.hpp config_change.hpp config_keys.hpp config_text.hpp
    config_values.hpp impl/config_rows.hpp impl/parts.hpp gossip_timing.hpp headroom.hpp degraded_state.hpp listening.hpp live_config.hpp loop_pulse.hpp
    loop_stall.hpp node_commands.hpp node_audit.hpp node_cluster.hpp node_counters.hpp node_events.hpp enrolment.hpp node_tls.hpp node_facts.hpp
    node_state.hpp log_page.hpp log_reading.hpp own_catalogue.hpp own_records.hpp trace_collector.hpp machine_usage.hpp p2p_admin_system.hpp
    peer_usage.hpp quiet_point.hpp invalidation_sender.hpp side_loop.hpp system_settings.hpp used_tokens.hpp version.hpp watchdog.hpp
    certificate_files.hpp guarded_file.hpp reachability.hpp token_keys.hpp written_path.hpp stop_signals.hpp trace_exporter.hpp otlp_document.hpp
    otlp_settings.hpp service_pages.hpp package_access.hpp deployments.hpp node_reports.hpp page_fetches.hpp own_problems.hpp
    audit_checks.hpp audit_witnesses.hpp
    inventory.hpp inventory_sync.hpp
  SOURCES access_control.cpp access_control_keys.cpp access_store.cpp access_survey.cpp access_sync.cpp cache_metrics.cpp config_change.cpp config_keys.cpp
    config_text.cpp config_values.cpp gossip_timing.cpp headroom.cpp degraded_state.cpp impl/parts.cpp impl/parts_links.cpp impl/parts_network.cpp
    impl/parts_certificates.cpp impl/parts_reachability.cpp impl/parts_access.cpp impl/parts_live.cpp impl/parts_stop.cpp listening.cpp live_config.cpp
    loop_pulse.cpp loop_stall.cpp node_commands.cpp node_audit.cpp node_cluster.cpp enrolment.cpp node_events.cpp node_tls.cpp node_metrics.cpp
    node_state.cpp node_state_rows.cpp log_page.cpp log_reading.cpp own_catalogue.cpp own_records.cpp trace_collector.cpp machine_usage.cpp
    p2p_admin_system.cpp peer_usage.cpp invalidation_sender.cpp side_loop.cpp system_settings.cpp watchdog.cpp certificate_files.cpp config_from_text.cpp
    guarded_file.cpp reachability.cpp token_keys.cpp written_path.cpp trace_exporter.cpp otlp_document.cpp otlp_settings.cpp service_pages.cpp
    package_access.cpp impl/parts_deploy.cpp deployments.cpp deployments_page.cpp node_reports.cpp impl/parts_deployments.cpp page_fetches.cpp own_problems.cpp
    audit_checks.cpp audit_witnesses.cpp impl/parts_audit.cpp
    inventory.cpp inventory_json.cpp inventory_sync.cpp impl/parts_inventory.cpp
  TESTS own_problems_test.cpp access_control_test.cpp access_model_test.cpp access_store_test.cpp config_change_test.cpp config_keys_test.cpp config_text_test.cpp config_values_test.cpp
    gossip_timing_test.cpp headroom_test.cpp degraded_state_test.cpp live_config_test.cpp loop_pulse_test.cpp loop_stall_test.cpp node_commands_test.cpp
    audit_witnesses_test.cpp node_audit_test.cpp node_cluster_test.cpp node_events_test.cpp own_catalogue_test.cpp own_records_test.cpp machine_usage_test.cpp peer_usage_test.cpp
    invalidation_sender_test.cpp quiet_point_test.cpp used_tokens_test.cpp certificate_files_test.cpp reachability_test.cpp enrolment_test.cpp
    node_tls_test.cpp token_keys_test.cpp written_path_test.cpp stop_signals_test.cpp otlp_document_test.cpp otlp_settings_test.cpp
    trace_exporter_test.cpp page_fetches_test.cpp inventory_test.cpp route_roles_test.cpp)
target_include_directories(p2p_node PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_records.hpp>
set(P2P_COMMIT "" CACHE STRING "The commit that is built, for p2p_build_info")
if(P2P_COMMIT)
  set_source_files_properties(node_metrics.cpp PROPERTIES COMPILE_DEFINITIONS "P2P_COMMIT=\"${P2P_COMMIT}\"")
endif()
if(BUILD_TESTING)
  target_link_libraries(p2p_node_test PRIVATE p2p_system)
  target_compile_definitions(p2p_node_test PRIVATE P2P_GUIDE="${PROJECT_SOURCE_DIR}/docs/guide/configuration.md")   # its table of keys is compared with ours
  target_compile_definitions(p2p_node_test PRIVATE P2P_API_GUIDE="${PROJECT_SOURCE_DIR}/docs/guide/http-api.md")   # likewise its table of routes
endif()
