p2p_folder(service_layer
  HEADERS access_view.hpp change_outcome.hpp login_guard.hpp broadcasts.hpp catalogue_query.hpp cross_origin.hpp response_format.hpp api_context.hpp enrolment_view.hpp
    envelope.hpp event_follow.hpp event_query.hpp followed_stream.hpp gzip.hpp idempotency.hpp list_query.hpp live_events.hpp log_follow.hpp log_query.hpp
    node_filter.hpp node_view.hpp page_files.hpp offered_rows.hpp p2p_service_layer.hpp forwarded_command.hpp problem.hpp query.hpp request.hpp
    request_rate.hpp route.hpp rpc_exchange.hpp side_loop_handler.hpp trace_rows.hpp load_samples.hpp local_rows.hpp openapi_document.hpp
    openapi_documents.hpp openapi_method.hpp openapi_route.hpp schema_example.hpp mcp_call.hpp mcp_reply.hpp mcp_tools.hpp token_issue.hpp
    cluster_follow.hpp cluster_log.hpp cluster_page.hpp merged_rows.hpp call_events.hpp packages_view.hpp deployment_follow.hpp deployment_view.hpp
    audit_match.hpp audit_start.hpp audit_view.hpp audit_readers.hpp job_follow.hpp cluster_cursor.hpp row_order.hpp cluster_problems.hpp
  SOURCES access_routes.cpp login_guard.cpp audit_routes.cpp broadcast_routes.cpp broadcasts.cpp cache_routes.cpp catalogue_query.cpp
    catalogue_routes.cpp cross_origin.cpp response_format.cpp api_context.cpp envelope.cpp event_follow.cpp event_query.cpp event_routes.cpp
    followed_stream.cpp gzip.cpp idempotency.cpp json_rpc_routes.cpp list_query.cpp live_events.cpp log_follow.cpp log_query.cpp log_routes.cpp
    status_routes.cpp node_filter.cpp node_command_routes.cpp offered_rows.cpp p2p_service_layer.cpp page_files.cpp page_routes.cpp forwarded_command.cpp
    enrolment_routes.cpp peer_routes.cpp problem.cpp query.cpp request.cpp request_rate.cpp route.cpp rpc_exchange.cpp rpc_exchange_pieces.cpp
    rpc_routes.cpp service_command_routes.cpp side_loop_handler.cpp token_routes.cpp trace_routes.cpp load_samples.cpp local_rows.cpp openapi_document.cpp
    openapi_method.cpp openapi_route.cpp openapi_routes.cpp schema_example.cpp mcp_call.cpp mcp_reply.cpp mcp_routes.cpp mcp_tools.cpp session_routes.cpp
    token_issue.cpp cluster_follow.cpp cluster_log.cpp cluster_page.cpp merged_rows.cpp call_events.cpp service_page_routes.cpp package_routes.cpp
    deployment_follow.cpp deployment_routes.cpp audit_match.cpp audit_start.cpp audit_check_routes.cpp
    job_follow.cpp job_routes.cpp cluster_cursor.cpp row_order.cpp cluster_problems.cpp
    problem_routes.cpp
  TESTS cross_origin_test.cpp response_format_test.cpp envelope_test.cpp event_follow_test.cpp gzip_test.cpp idempotency_test.cpp list_query_test.cpp
    log_follow_test.cpp log_query_test.cpp offered_rows_test.cpp problem_test.cpp query_test.cpp route_test.cpp request_test.cpp openapi_document_test.cpp
    schema_example_test.cpp mcp_tools_test.cpp merged_rows_test.cpp audit_match_test.cpp audit_readers_test.cpp cluster_cursor_test.cpp
    cluster_problems_test.cpp)
file(GLOB page CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/web/dist/*)
p2p_embed_assets(p2p_service_layer embedded_page ${page} ${PROJECT_SOURCE_DIR}/web/p2p.js ${PROJECT_SOURCE_DIR}/web/p2p.d.ts)
p2p_embed_text(p2p_service_layer openapi_files ${CMAKE_CURRENT_SOURCE_DIR}/openapi/routes.json
  ${CMAKE_CURRENT_SOURCE_DIR}/openapi/parameters.json ${CMAKE_CURRENT_SOURCE_DIR}/openapi/schemas.json)
find_package(ZLIB REQUIRED)
target_link_libraries(p2p_service_layer PRIVATE ZLIB::ZLIB fmt::fmt)
