# The OpenAPI document of a running node, checked by programs of others. They are installed into the build tree.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_test(NAME openapi.tools COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/openapi_test.py)
set_tests_properties(openapi.tools PROPERTIES LABELS api TIMEOUT 900
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")

add_test(NAME openapi.dashboard_types COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/dashboard_types.py --check)
set_tests_properties(openapi.dashboard_types PROPERTIES LABELS api TIMEOUT 120 ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin")
