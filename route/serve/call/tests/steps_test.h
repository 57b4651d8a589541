#include "route/serve/model/tests/steps_test.h"
