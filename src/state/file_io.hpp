// These functions are declared in base/file_io.hpp; include that.
#pragma once

#include "base/file_io.hpp"  // IWYU pragma: export
