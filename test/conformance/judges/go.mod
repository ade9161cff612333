module judges

go 1.27.0
