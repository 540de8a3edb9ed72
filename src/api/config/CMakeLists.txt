p2p_folder(config)
if(BUILD_TESTING)   # the page's table of keys is compared with ours
  target_compile_definitions(p2p_config_test PRIVATE P2P_GUIDE="${PROJECT_SOURCE_DIR}/docs/reference/settings.md")
endif()
