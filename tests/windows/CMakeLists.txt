# The Python client under Wine: part `windows` of ./run test --all, which installs Wine and a Python for Windows first.
if(NOT P2P_RELEASE OR NOT BUILD_TESTING)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_test(NAME windows.client COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/client_test.py)
set_tests_properties(windows.client PROPERTIES LABELS windows TIMEOUT 900 ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
