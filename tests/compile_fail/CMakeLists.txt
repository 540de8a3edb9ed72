# The compiler gives the same errors in every tree, so one is enough.
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_executable(compile_fail_test compile_fail_test.cpp)
target_link_libraries(compile_fail_test PRIVATE p2p_hosting GTest::gmock_main)
p2p_unoptimized_test(compile_fail_test)
target_compile_definitions(compile_fail_test PRIVATE
  P2P_CASES="${CMAKE_CURRENT_SOURCE_DIR}/cases" P2P_TEST_SDK_INCLUDE="${PROJECT_SOURCE_DIR}/sdk/cpp/include")
add_test(NAME compile_fail COMMAND compile_fail_test)
set_tests_properties(compile_fail PROPERTIES LABELS unit TIMEOUT 300)
