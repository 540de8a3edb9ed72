p2p_folder(service_layer
  HEADERS access_view.hpp api_context.hpp audit_match.hpp audit_readers.hpp audit_start.hpp audit_view.hpp change_outcome.hpp cluster_cursor.hpp
    cluster_follow.hpp cluster_log.hpp cluster_page.hpp deployment_follow.hpp deployment_view.hpp enrolment_view.hpp job_follow.hpp log_follow.hpp log_query.hpp
    login_guard.hpp node_view.hpp p2p_service_layer.hpp packages_view.hpp problem.hpp request.hpp route.hpp token_issue.hpp trace_rows.hpp
    catalogue/catalogue_query.hpp catalogue/local_rows.hpp catalogue/offered_rows.hpp commands/broadcasts.hpp commands/forwarded_command.hpp
    events/call_events.hpp events/event_follow.hpp events/event_query.hpp events/live_events.hpp events/load_samples.hpp http/cross_origin.hpp
    http/followed_stream.hpp http/gzip.hpp http/idempotency.hpp http/query.hpp http/request_rate.hpp http/side_loop_handler.hpp lists/list_query.hpp
    lists/merged_rows.hpp lists/node_filter.hpp lists/row_order.hpp mcp/mcp_call.hpp mcp/mcp_reply.hpp mcp/mcp_tools.hpp openapi/openapi_document.hpp
    openapi/openapi_documents.hpp openapi/openapi_method.hpp openapi/openapi_route.hpp openapi/schema_example.hpp pages/page_files.hpp rpc/envelope.hpp
    rpc/response_format.hpp rpc/rpc_exchange.hpp status/cluster_problems.hpp
  SOURCES access_routes.cpp api_context.cpp audit_check_routes.cpp audit_match.cpp audit_routes.cpp audit_start.cpp cluster_cursor.cpp cluster_follow.cpp
    cluster_log.cpp cluster_page.cpp deployment_follow.cpp deployment_routes.cpp enrolment_routes.cpp job_follow.cpp job_routes.cpp log_follow.cpp log_query.cpp
    log_routes.cpp login_guard.cpp p2p_service_layer.cpp package_routes.cpp problem.cpp request.cpp route.cpp session_routes.cpp token_issue.cpp
    token_routes.cpp trace_routes.cpp catalogue/catalogue_query.cpp catalogue/catalogue_routes.cpp catalogue/local_rows.cpp catalogue/offered_rows.cpp
    commands/broadcast_routes.cpp commands/broadcasts.cpp commands/cache_routes.cpp commands/forwarded_command.cpp commands/node_command_routes.cpp
    commands/service_command_routes.cpp events/call_events.cpp events/event_follow.cpp events/event_query.cpp events/event_routes.cpp events/live_events.cpp
    events/load_samples.cpp http/cross_origin.cpp http/followed_stream.cpp http/gzip.cpp http/idempotency.cpp http/query.cpp http/request_rate.cpp
    http/side_loop_handler.cpp lists/list_query.cpp lists/merged_rows.cpp lists/node_filter.cpp lists/row_order.cpp mcp/mcp_call.cpp mcp/mcp_reply.cpp
    mcp/mcp_routes.cpp mcp/mcp_tools.cpp openapi/openapi_document.cpp openapi/openapi_method.cpp openapi/openapi_route.cpp openapi/openapi_routes.cpp
    openapi/schema_example.cpp pages/page_files.cpp pages/page_routes.cpp pages/service_page_routes.cpp rpc/envelope.cpp rpc/json_rpc_routes.cpp
    rpc/peer_routes.cpp rpc/response_format.cpp rpc/rpc_exchange.cpp rpc/rpc_exchange_pieces.cpp rpc/rpc_routes.cpp status/cluster_problems.cpp
    status/problem_routes.cpp status/status_routes.cpp
  TESTS audit_match_test.cpp audit_readers_test.cpp cluster_cursor_test.cpp log_follow_test.cpp log_query_test.cpp problem_test.cpp request_test.cpp
    route_test.cpp catalogue/offered_rows_test.cpp events/event_follow_test.cpp http/cross_origin_test.cpp http/gzip_test.cpp http/idempotency_test.cpp
    http/query_test.cpp lists/list_query_test.cpp lists/merged_rows_test.cpp mcp/mcp_tools_test.cpp openapi/openapi_document_test.cpp
    openapi/schema_example_test.cpp rpc/envelope_test.cpp rpc/response_format_test.cpp status/cluster_problems_test.cpp)
file(GLOB page CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/web/dist/*)
p2p_embed_assets(p2p_service_layer embedded_page ${page} ${PROJECT_SOURCE_DIR}/web/p2p.js ${PROJECT_SOURCE_DIR}/web/p2p.d.ts)
p2p_embed_text(p2p_service_layer openapi_files ${CMAKE_CURRENT_SOURCE_DIR}/openapi/tags.json
  ${CMAKE_CURRENT_SOURCE_DIR}/openapi/parameters.json ${CMAKE_CURRENT_SOURCE_DIR}/openapi/schemas.json)
find_package(ZLIB REQUIRED)
target_link_libraries(p2p_service_layer PRIVATE ZLIB::ZLIB fmt::fmt)
