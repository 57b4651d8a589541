/* Days of the civil calendar (proleptic Gregorian). Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms". */
#ifndef CORE_CIVIL_H
#define CORE_CIVIL_H

#include <stdint.h>

/* Days since 1970-01-01 of a date from the year 0 on. */
static inline int64_t civil_days(int64_t year, int64_t month, int64_t day)
{
	int64_t era, year_of_era, day_of_year;

	year -= month <= 2;
	era = year / 400;
	year_of_era = year - era * 400;
	day_of_year = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1;
	return era * 146097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - 719468;
}

struct civil_date {
	uint32_t year, month, day; /* Month and day count from 1. */
};

/* The date that lies so many days after 1970-01-01. The years of the calculation begin in March. */
static inline struct civil_date civil_date(uint32_t days)
{
	uint32_t shifted = days + 719468, era = shifted / 146097, day_of_era = shifted % 146097;
	uint32_t year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
	uint32_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
	uint32_t from_march = (5 * day_of_year + 2) / 153;
	uint32_t month = from_march < 10 ? from_march + 3 : from_march - 9;

	return (struct civil_date){
		year_of_era + era * 400 + (month <= 2), month, day_of_year - (153 * from_march + 2) / 5 + 1};
}

#endif
