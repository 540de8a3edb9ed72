# The page of a node in a real browser, and whether its bundle is that of the sources.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(name dashboard faults jobs job_pages notifications problems programs application bundle sso sso_firefox)
  add_test(NAME browser.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(browser.${name} PROPERTIES LABELS api TIMEOUT 900
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")   # all that ran passed, some did not run
endforeach()
set_tests_properties(browser.dashboard PROPERTIES TIMEOUT 1500)   # Chromium needs much CPU time, and shares it with other suites
set_tests_properties(browser.sso PROPERTIES LABELS network)
set_tests_properties(browser.sso_firefox PROPERTIES LABELS provider)   # only that part and asan_all install Firefox
