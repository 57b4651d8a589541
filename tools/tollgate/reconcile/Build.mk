tollgate-y += account.o amount.o comparison.o print.o receipt_sums.o reconcile.o report.o report_forms.o report_request.o
