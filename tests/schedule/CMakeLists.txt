# CMake 3.25 cannot set properties of the tests of another folder, but ctest can, for the folders that it has read before.
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/schedule.cmake)
