# p2p_link_archives(<target> <pkg-config module>...)
#
# Links the modules and all that they require from their static archives, where the system has those. Abseil consists of
# many small libraries, and loading them would slow down the start of every command.
function(p2p_link_archives target)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(${target}_modules REQUIRED ${ARGN})
  set(folders ${${target}_modules_STATIC_LIBRARY_DIRS})
  list(REMOVE_ITEM ${target}_modules_STATIC_LIBRARIES atomic)   # not needed on 64 bits, and the portable build lacks it
  foreach(name IN LISTS ${target}_modules_STATIC_LIBRARIES)
    unset(archive)
    if(name MATCHES "^(absl_|re2$)")   # not the parts of the C library
      find_file(archive lib${name}.a PATHS ${folders} NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH NO_CACHE)
    endif()
    if(archive)
      set(name ${archive})
    endif()
    target_link_libraries(${target} PUBLIC ${name})
  endforeach()
endfunction()
