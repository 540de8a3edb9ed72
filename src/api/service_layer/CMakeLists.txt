p2p_folder(service_layer COLD "catalogue/|lists/|mcp/|openapi/|pages/|status/|rpc/(broadcast|cache|peer)|batch_route|change_route|dry_run|node_detail")
file(GLOB page CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/web/dist/*)
p2p_embed_assets(p2p_service_layer embedded_page ${page} ${PROJECT_SOURCE_DIR}/web/p2p.js ${PROJECT_SOURCE_DIR}/web/p2p.d.ts)
p2p_embed_text(p2p_service_layer openapi_files ${CMAKE_CURRENT_SOURCE_DIR}/openapi/tags.json
  ${CMAKE_CURRENT_SOURCE_DIR}/openapi/parameters.json ${CMAKE_CURRENT_SOURCE_DIR}/openapi/schemas.json)
find_package(ZLIB REQUIRED)
target_link_libraries(p2p_service_layer PRIVATE ZLIB::ZLIB fmt::fmt p2p_text_search)
