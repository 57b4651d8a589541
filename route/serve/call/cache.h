#include "route/serve/model/cache.h"
