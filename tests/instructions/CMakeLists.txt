# How many instructions the main paths take: a test of the release tree alone, since its flags are those that ship.
if(P2P_QUICK)
  return()
endif()
add_executable(p2p_instructions paths.cpp ${PROJECT_SOURCE_DIR}/bench/local_call_services.cpp)
target_include_directories(p2p_instructions PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(p2p_instructions PRIVATE p2p_framework p2p_cache p2p_auth)
if(P2P_RELEASE)
  add_test(NAME instructions COMMAND ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
  set_tests_properties(instructions PROPERTIES LABELS cost TIMEOUT 900
    ENVIRONMENT "P2P_BUILD=${CMAKE_BINARY_DIR}" SKIP_RETURN_CODE 77)
endif()
