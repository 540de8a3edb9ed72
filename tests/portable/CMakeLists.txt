# Other systems and processors: part `portable` of ./run test --all, which builds the archives and the rpms first.
if(NOT P2P_RELEASE OR NOT BUILD_TESTING)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(name sysroot systems accounts source)
  add_test(NAME portable.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(portable.${name} PROPERTIES LABELS portable TIMEOUT 3600
    ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR}" SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endforeach()
