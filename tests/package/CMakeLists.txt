# The program as people install it: with `cmake --install`, from the Debian packages, and the SDK from a URL.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize" OR NOT BUILD_TESTING)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
function(p2p_package_test name label)
  add_test(NAME package.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(package.${name} PROPERTIES LABELS ${label} TIMEOUT 1800
    ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR}" SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endfunction()
p2p_package_test(root_helper cli)
p2p_package_test(downgrade cli)
p2p_package_test(rpm_lock cli)
if(P2P_RELEASE)
  p2p_package_test(install cli)
  p2p_package_test(binaries cli)
  p2p_package_test(sdk_url package)   # these two take minutes: part `package` of ./run test --all
  p2p_package_test(debian package)
endif()
