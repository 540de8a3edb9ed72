# Sessions with the command line: each file runs the program as a person or a script would, against a real node or a
# server that says what the test wants. The texts it must print lie in golden/; src/programs/cli's unit tests read them too.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(seconds 300)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(seconds 900)
endif()
file(GLOB tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
list(TRANSFORM tests REPLACE "_test[.]py$" "")
foreach(name ${tests})
  add_test(NAME cli.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(cli.${name} PROPERTIES LABELS cli TIMEOUT ${seconds}
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")   # all that ran passed, some did not run
endforeach()
