# The Model Context Protocol, spoken by its official client for Node.js with a running node.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_test(NAME mcp COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/mcp_test.py)
add_test(NAME mcp.cluster COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/mcp_cluster_test.py)
set_tests_properties(mcp mcp.cluster PROPERTIES LABELS api TIMEOUT 900
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")   # all that ran passed, some did not run
