p2p_folder(model)
if(BUILD_TESTING)
  target_compile_definitions(p2p_model_test PRIVATE P2P_CHECK_VERDICTS="${CMAKE_CURRENT_SOURCE_DIR}/check_verdict_test.json")
endif()
