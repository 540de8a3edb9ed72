# Checks that a warm call allocates no memory. Not under sanitizers, which have an allocator of their own.
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_executable(allocations_test calls_test.cpp documents_test.cpp http_test.cpp ${PROJECT_SOURCE_DIR}/bench/allocations.cpp ${PROJECT_SOURCE_DIR}/bench/local_call_services.cpp)
target_include_directories(allocations_test PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(allocations_test PRIVATE p2p_node p2p_system GTest::gtest_main)
add_test(NAME allocations COMMAND allocations_test)
set_tests_properties(allocations PROPERTIES LABELS unit TIMEOUT 300)
