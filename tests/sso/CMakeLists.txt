# Single sign-on in clusters of network namespaces, with real identity providers. Needs root and npm, else skipped.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING)
  return()
endif()
set(seconds 600)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # each command starts much more slowly
  set(seconds 1800)
endif()
file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(test ${tests})
  cmake_path(GET test STEM name)
  string(REPLACE _test "" name ${name})
  add_test(NAME sso.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${test})
  set_tests_properties(sso.${name} PROPERTIES LABELS network TIMEOUT ${seconds}
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endforeach()
set_tests_properties(sso.glewlwyd PROPERTIES LABELS provider)   # that part of ./run test --all unpacks it
